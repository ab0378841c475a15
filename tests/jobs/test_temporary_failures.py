"""After which errors an unattended request waits. A job file must not change the answer."""

import errno

import pytest

from mesh.api.errors import from_node
from mesh.blocks.errors import FileChanged
from mesh.errors import ExitCode, MeshError, SeveralErrors, StorageFailed
from mesh.jobs.files.sending import is_out_of_space, is_temporary_failure
from mesh.jobs.inputs.job_files.reading import BadJobFile
from mesh.jobs.results.outputs import UnwritableFolder


def unwritable(code):
    error = UnwritableFolder(folder="out", reason="no")
    error.__cause__ = OSError(code, "no")
    return error


NO_ROOM = from_node("The scene needs more room.", "NoRoomToStore", ExitCode.REFUSED)
FAILING = StorageFailed(path="out", reason="I/O error")
WRAPPERS = {
    "alone": lambda error: error,
    "in a job file": lambda error: BadJobFile("film.toml", error),
    "with another": lambda error: SeveralErrors([BadJobFile("film.toml", FAILING), error]),
}


@pytest.mark.parametrize("wrapper", WRAPPERS)
@pytest.mark.parametrize(
    ("error", "is_temporary"),
    [
        (NO_ROOM, True),
        (FAILING, True),
        (FileChanged(file="shot.blend"), True),
        (unwritable(errno.EROFS), True),
        (unwritable(errno.EACCES), False),
        (MeshError(reason="no camera"), False),
    ],
)
def test_a_request_waits_if_all_its_errors_may_pass(error, is_temporary, wrapper):
    assert is_temporary_failure(WRAPPERS[wrapper](error)) is is_temporary


def test_a_lack_of_room_is_recognised_in_a_job_file():
    assert is_out_of_space(BadJobFile("film.toml", NO_ROOM))
    assert not is_out_of_space(SeveralErrors([NO_ROOM, FAILING]))
