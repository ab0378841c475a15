"""The released name of `mesh.api.bodies.consent`."""

from mesh.api.bodies.consent import *
