"""The released name of `mesh.api.bodies.jobs`."""

from mesh.api.bodies.jobs import *
