"""The released name of `mesh.api.bodies.delivery`."""

from mesh.api.bodies.delivery import *
