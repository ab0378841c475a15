"""The released name of `mesh.api.bodies.core`."""

from mesh.api.bodies.core import *
