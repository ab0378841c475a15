"""The released name of `mesh.api.bodies.extension`."""

from mesh.api.bodies.extension import *
