"""Generates weeks with Hypothesis, and replays a week from its text, which has one call of a step on each line."""

from __future__ import annotations

import ast
import logging
import shlex
from collections import Counter
from contextlib import closing
from random import Random

import hypothesis
from hypothesis import HealthCheck, Phase
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, rule, run_state_machine_as_test

from tests.week import rules
from tests.week.farm import DISKS, Farm
from tests.week.steps import STEPS
from tests.week.studio import Studio

logger = logging.getLogger(__name__)

STEPS_A_WEEK = 12


class WeekFailed(BaseException):
    """Ends the run at the first failure. After an `Exception`, Hypothesis would run the week again and lose a race."""


class Week:
    def __init__(self, farm: Farm, disk: str) -> None:
        self.studio = Studio(farm, disk)
        self._lines = [f"start(disk={disk!r})"]

    def take(self, name: str, arguments: dict[str, object]) -> None:
        """Take a step and check the rules. Raises WeekFailed."""
        studio, model = self.studio, self.studio.model
        self._lines.append(f"{name}({', '.join(f'{key}={value!r}' for key, value in arguments.items())})")
        logger.info("%s", self._lines[-1])
        model.take += 1
        studio.farm.set_conditions(model.take, model.broken)
        try:
            job = {"job": model.jobs[arguments["job"]]} if "job" in arguments else {}
            STEPS[name].function(studio, **arguments | job)
            model.run_until_idle()
            rules.check(studio)
        except Exception as error:
            text = shlex.quote("\n".join(self._lines).replace("'", '"'))
            raise WeekFailed(
                f"{type(error).__name__}: {error}\n\nReplay this week with:\n\npython -m tests.week --replay {text}"
            ) from error

    def close(self) -> None:
        self.studio.close()


def replay(farm: Farm, text: str) -> None:
    """Raises WeekFailed."""
    calls = [line.value for line in ast.parse("\n".join(map(str.strip, text.splitlines()))).body]
    (_, start), *steps = (
        (call.func.id, {one.arg: ast.literal_eval(one.value) for one in call.keywords}) for call in calls
    )
    with closing(Week(farm, **start)) as week:
        for name, arguments in steps:
            week.take(name, arguments)


def generate(farm: Farm, weeks: int, seed: int) -> Counter[str]:
    """Run that many weeks, and return how often each step was taken. Raises WeekFailed."""
    taken: Counter[str] = Counter()

    class StudioWeek(RuleBasedStateMachine):
        """It has one rule for all steps, because Hypothesis cannot weight rules."""

        week: Week | None = None

        @initialize(disk=st.sampled_from(DISKS))
        def start(self, disk: str) -> None:
            self.week = Week(farm, disk)
            taken["start"] += 1

        @rule(salt=st.integers())
        def take_step(self, salt: int) -> None:
            """Hypothesis prefers simple values and repeats them, so its value only seeds a weighted choice."""
            random = Random(f"{seed} {taken.total()} {salt}")
            choices = {name: step.choices(self.week.studio) for name, step in STEPS.items()}
            names = [name for name in STEPS if all(choices[name].values())]
            (name,) = random.choices(names, [STEPS[name].weight for name in names])
            taken[name] += 1
            self.week.take(name, {key: random.choice(values) for key, values in choices[name].items()})

        def teardown(self) -> None:
            if self.week is not None:
                self.week.close()

    settings = hypothesis.settings(
        max_examples=weeks,
        stateful_step_count=STEPS_A_WEEK + 1,
        phases=[Phase.generate],
        database=None,
        deadline=None,
        suppress_health_check=list(HealthCheck),
    )
    run_state_machine_as_test(hypothesis.seed(seed)(StudioWeek), settings=settings)
    return taken
