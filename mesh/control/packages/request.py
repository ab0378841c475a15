"""The released name of `mesh.jobs.kinds.package.request`."""

from mesh.jobs.kinds.package.request import *
