"""Runs the system tests while their installations are still going on, and reports what has failed or not run."""

from __future__ import annotations

import math
import signal
import subprocess
import tempfile
from collections.abc import Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from itertools import takewhile

import pytest

from tools.costs import print_at_end, run_command
from tools.testing.command import pytest_command, system_workers
from tools.testing.installing import Step, needed_steps, step_command
from tools.testing.limits import END_MINUTE, LAST_START_MINUTE, OUT_OF_TIME, seconds_until
from tools.testing.results import Outcome, Results


def run_system_tests(core: Sequence[str], others: Sequence[str], results: Results, *, resume: bool) -> int:
    """Return the exit code. Only CI may leave out any of `others`, and it never resumes."""
    is_ci = math.isfinite(seconds_until(END_MINUTE))
    if is_ci or not resume or not results.path.exists():
        results.clear()
    passed_earlier = results.names_with(Outcome.PASSED)
    ordered = running_order(core, others, results.names_with(Outcome.FAILED))
    files = [file for file in ordered if file not in passed_earlier]
    steps = [Step.PACKAGES, Step.PROGRAMS]
    if Step.SMOKE_TEST not in passed_earlier:
        steps.append(Step.SMOKE_TEST)

    background = ThreadPoolExecutor(max_workers=1)
    try:
        running: dict[Step, Future[None]] = {}
        for step in steps:
            running[step] = background.submit(_run_step, step, list(running.values()), results)
        pytest_passed = _run_files(files, others, running, results)
        for future in running.values():
            future.result()
    finally:
        background.shutdown(cancel_futures=True)
        _print_summary(files, len(ordered) - len(files), results)

    missing = {*steps, *files} - results.names_with(Outcome.PASSED)
    if seconds_until(LAST_START_MINUTE) <= 0:
        missing -= set(others) - results.names_with(Outcome.FAILED)
    return 0 if pytest_passed and not missing else 1


def running_order(core: Sequence[str], others: Sequence[str], failed_earlier: set[str]) -> list[str]:
    """Earlier failures come first. The files that can run beside the installations follow, and then the rest of the core."""
    failures = [file for file in (*core, *others) if file in failed_earlier]
    independent = [file for file in others if not needed_steps(file)]
    early = sorted((*core, *independent), key=lambda file: len(needed_steps(file)))
    return list(dict.fromkeys((*failures, *early, *others)))


def _run_files(
    files: Sequence[str], optional: Sequence[str], steps: Mapping[Step, Future[None]], results: Results
) -> bool:
    """Run the files in order, and return whether pytest has reported no error.

    Each run of pytest gets only files whose installations have ended, because tests look for programs when they are collected.
    """

    def is_ready(file: str) -> bool:
        return all(steps[step].done() for step in needed_steps(file))

    exit_codes = []
    while files:
        for step in needed_steps(files[0]):
            steps[step].result()
        batch = list(takewhile(is_ready, files))
        files = files[len(batch) :]
        options = [f"--results={results.path}", *(f"--optional={file}" for file in batch if file in optional)]
        command = [*pytest_command(system_workers()), *options, *batch]
        exit_codes.append(run_command(command))
    return all(code in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED) for code in exit_codes)


def _run_step(step: Step, earlier: Sequence[Future[None]], results: Results) -> None:
    """Its output is printed when it has ended, so that it does not mix with that of the tests."""
    for future in earlier:
        future.result()  # raises if Ctrl-C has ended that step
    print(f"\nStarted {step}.", flush=True)
    seconds = seconds_until(END_MINUTE)
    with tempfile.TemporaryFile("w+", encoding="utf-8", errors="replace") as output:
        try:
            subprocess.run(
                step_command(step),
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                timeout=seconds if math.isfinite(seconds) else None,
                check=True,
            )
            outcome, message = Outcome.PASSED, f"Finished {step}."
        except subprocess.CalledProcessError as error:
            if error.returncode == -signal.SIGINT:
                raise KeyboardInterrupt from None
            outcome, message = Outcome.FAILED, f"Failed: {step}."
        except subprocess.TimeoutExpired:
            outcome, message = Outcome.FAILED, f"Failed: {step}. {OUT_OF_TIME}."
        output.seek(0)
        print(f"\n{output.read()}{message}", flush=True)
    results.record(step, outcome)


def _print_summary(files: Sequence[str], passed_earlier: int, results: Results) -> None:
    passed, failed = results.names_with(Outcome.PASSED), results.names_with(Outcome.FAILED)
    failures = [name for name in (*Step, *files) if name in failed]
    unfinished = [file for file in files if file not in passed | failed]
    print_at_end(f"\nSystem tests: {len(passed.intersection(files))} of {len(files)} files passed.")
    if passed_earlier:
        print_at_end(f"{passed_earlier} more had passed earlier, and were not repeated.")
    if failures:
        print_at_end("\n  ".join(("Failed:", *failures)))
    if unfinished:
        print_at_end("\n  ".join(("Not run, or not to their end:", *unfinished)))
    if failures or unfinished:
        print_at_end("To run only these: make test-system RESUME=1")
