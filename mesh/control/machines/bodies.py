"""The released name of `mesh.api.bodies.machines`."""

from mesh.api.bodies.machines import *
