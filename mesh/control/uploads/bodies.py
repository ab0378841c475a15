"""The released name of `mesh.api.bodies.uploads`."""

from mesh.api.bodies.uploads import *
