"""The released name of `mesh.api.terms`."""

from mesh.api.terms import *
