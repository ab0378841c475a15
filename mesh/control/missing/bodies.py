"""The released name of `mesh.api.bodies.missing`."""

from mesh.api.bodies.missing import *
