"""A failure names how the renderer ended, also behind launchers, and mentions the sandbox only if there is evidence."""

import sys
from unittest.mock import Mock

import pytest

from mesh.engines.blender.probing import Answer, BlenderProber
from mesh.engines.command.advice import explain_failure
from mesh.engines.support import exit_status
from mesh.engines.support.exit_status import ExitCause, cause_of, describe_exit
from tests.support.template_jobs import render_each

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="signals and shells")


@pytest.mark.parametrize(
    ("status", "cause", "named"),
    [
        (137, ExitCause.MEMORY, "SIGKILL, which often means that the machine ran out of memory"),
        (247, ExitCause.MEMORY, "SIGKILL"),
        (139, ExitCause.CRASH, "SIGSEGV"),
        (132, ExitCause.PROCESSOR, "newer processor"),
        (159, ExitCause.REFUSAL, "SIGSYS"),
        (0xC0000005, ExitCause.CRASH, "0xC0000005"),
        (0xC000001D, ExitCause.PROCESSOR, "newer processor"),
        (0xC0000022, ExitCause.REFUSAL, "0xC0000022"),
        (234, ExitCause.ERROR, "status 234"),  # ffmpeg's EINVAL
    ],
)
def test_a_status_has_a_cause(status, cause, named):
    assert cause_of(status) is cause
    assert named in describe_exit(status)


def test_a_code_that_the_system_takes_for_lack_of_memory_says_so(monkeypatch):
    monkeypatch.setattr(exit_status, "processes", Mock(was_killed=(0x8007000E).__eq__))
    assert "0x8007000E, which often means that the machine ran out of memory" in describe_exit(0x8007000E)


def test_killed_programs_behind_real_launchers(tmp_path):
    kill = 'sh -c "kill -{} \\$\\$"'
    scripts = {
        f"{kill.format('KILL')}; exit $?": "memory",
        f"echo '/opt/x: Permission denied'; sh -c '{kill.format('KILL')}; exit $?'; exit $?": "memory",
        f"{kill.format('KILL')}; exit 1": "memory",
        f"{kill.format('KILL')}; exit 0": "memory",
        f"{kill.format('SEGV')}; exit $?": "SIGSEGV",
        f"{kill.format('ILL')}; exit $?": "newer processor",
        f"{kill.format('SYS')}; exit $?": "sandbox = false",
    }
    tables = {"launcher": {"run": ["sh", "{scene}", "{output}"]}}

    reasons = render_each(tmp_path, tables, [("launcher", f"ulimit -c 0; {script}") for script in scripts])

    for reason, expected in zip(reasons, scripts.values(), strict=True):
        assert expected in reason
        assert ("sandbox" in reason) == ("sandbox" in expected), reason


@pytest.mark.parametrize(
    ("last_line", "expected"),
    [
        ("slurmstepd: error: Detected 1 oom_kill event in StepId=7.0", "It probably ran out of memory"),
        ("./render.sh: line 3:  4711 Killed    render scene", "It probably ran out of memory"),
        ("Killed: 9", "It probably ran out of memory"),
        ("what():  std::bad_alloc", "It probably ran out of memory"),
        ("/opt/plugins: Permission denied", "sandbox = false"),
        ("Killed the dragon in frame 3", None),
        ("syntax error in line 3", None),
    ],
)
def test_the_output_decides_if_the_status_says_nothing(last_line, expected):
    message = explain_failure(
        "own", "It failed.", ExitCause.ERROR, [last_line], [], is_sandboxed=True, has_lost_files=False
    )
    assert expected in message if expected else message == "It failed."


@pytest.mark.parametrize(("cause", "line"), [(ExitCause.MEMORY, ""), (ExitCause.ERROR, "std::bad_alloc")])
def test_a_lack_of_memory_names_the_limit_and_the_command_that_raises_it(cause, line, monkeypatch):
    monkeypatch.setattr("mesh.system.resources.machine_memory", lambda: 2_000_000_000)
    message = explain_failure("own", "It failed.", cause, [line], [], is_sandboxed=True, has_lost_files=False)
    assert "may use 2.0 GB" in message
    assert "`mesh machine set NODE --memory SIZE`" in message


def test_a_blender_that_was_killed_in_its_test_is_not_sent_out_of_the_sandbox(tmp_path):
    program = tmp_path / "blender"
    program.write_text("#!/bin/sh\nkill -KILL $$\n")
    program.chmod(0o755)
    killed = BlenderProber(str(program), (), sandboxed=False).ask({"version": {}})["version"]
    assert "SIGKILL" in killed.error

    prober = Mock(sandboxed=True, **{"outside.return_value.ask.return_value": {"version": Answer("4.5")}})
    assert BlenderProber.why_not_started(prober, killed) == killed.error
    assert "sandbox" not in BlenderProber._blame(prober, "devices", killed)


@pytest.mark.parametrize(("path", "is_evidence"), [("/etc/locale.alias", False), ("/etc/licence", True)])
def test_a_file_that_successful_runs_are_refused_too_is_no_evidence(path, is_evidence):
    message = explain_failure(
        "own", "It failed.", ExitCause.ERROR, ["cleanup"], [path], is_sandboxed=True, has_lost_files=True
    )
    assert ("sandbox" in message) == is_evidence


@pytest.mark.parametrize(
    "line", ["libfoo.so: cannot open shared object file: No such file or directory", "No module named 'foo'"]
)
def test_a_missing_library_is_to_be_installed_and_is_no_reason_to_leave_the_sandbox(line):
    message = explain_failure(
        "own", "It failed.", ExitCause.ERROR, [line], [], is_sandboxed=True, has_lost_files=False
    )
    assert message.index("install it") < message.index("`read`") < message.index("restart")
    assert "sandbox" not in message


@pytest.mark.parametrize(
    "lines",
    [
        ["licence error: all licences are in use"],
        ["License checkout failed", "Licensed number of users already reached", "Exiting"],
    ],
)
def test_a_server_without_free_seats_was_reached_and_needs_no_port(lines):
    message = explain_failure(
        "own", "It failed.", ExitCause.ERROR, lines, [], is_sandboxed=True, has_lost_files=False
    )
    assert message == "It failed."
