"""The replay command."""

from __future__ import annotations

from collections.abc import Sequence

import click

from mesh.cli.shared.common import connect, json_option, print_json, telling
from mesh.cli.shared.completers import complete_jobs
from mesh.cli.shared.misuse import MeshCommand
from mesh.cli.shared.numbers import Whole
from mesh.engines.protocol import Step, Story
from mesh.jobs.results.replaying import BRIGHTEST, replay

_INDENT = "      "
_SUM = ("radiance", "clamp", "direct")
"""The totals of a sample. The other numbers in its final step are its values in each render layer."""


@click.command("replay", cls=MeshCommand)
@click.argument("job", shell_complete=complete_jobs)
@click.argument("frame", type=Whole(0))
@click.argument("x", type=Whole(0))
@click.argument("y", type=Whole(0))
@click.argument("sample", type=Whole(0), default=None, required=False)
@json_option
def replay_command(job: str, frame: int, x: int, y: int, sample: int | None, as_json: bool) -> None:
    """Trace one sample of a pixel again and print its path.

    X and Y count pixels from the top left corner. SAMPLE counts from 0. If you omit it, the brightest sample is traced, which
    is the one that causes a firefly. The printed path is exactly the one that was rendered. JOB is a job's name, its ID or a
    prefix of its ID.

    \b
    Examples:
      mesh replay still-life 12 480 270
      mesh replay 7f3a-91c2 1 0 0 63 --json
    """
    about = "Tracing. This downloads and opens the scene, and compiles the renderer if necessary."
    with connect() as client, telling(about):
        story = replay(client, job, frame, x, y, BRIGHTEST if sample is None else sample)
    if as_json:
        print_json(story)
        return
    click.echo(
        f"frame {story.frame}, pixel {story.x} {story.y}, sample {story.sample} of {story.taken}"
        + (f", {story.offset:+g} frames from its time" if story.offset else "")
        + f": radiance {_numbers(story.radiance)}"
    )
    for line in _lines(story):
        click.echo(line)


def _numbers(values: Sequence[float]) -> str:
    return " ".join(f"{value:.5g}" for value in values)


def _lines(story: Story) -> list[str]:
    return [_line(step, {name: _numbers(values) for name, values in step.numbers}) for step in story.steps]


def _line(step: Step, n: dict[str, str]) -> str:
    thing = f"{step.object} ({step.material}), triangle {step.triangle}"
    match step.kind:
        case "camera":
            return f"  camera at {n['origin']}, along {n['direction']}"
        case "pass":
            return f"{_INDENT}passes through {thing} at {n['position']}, coverage {n['coverage']}"
        case "vertex":
            side = "front" if n["side"] == "1" else "back"
            return (
                f"  {step.bounce + 1}. {thing}, {side}, at {n['position']}, {n['distance']} away;"
                f" normal {n['normal']}, throughput {n['throughput']}"
            )
        case "emit":
            return f"{_INDENT}emits {n['radiance']}, weight {n['weight']}: adds {n['contribution']}"
        case "light":
            added = f"{n['unshadowed']} unshadowed, visibility {n['visible']}"
            where = f" at {n['distance']}" if "distance" in n else ""
            return f"{_INDENT}samples {step.about}{where}, along {n['direction']}: {added}"
        case "bounce":
            return (
                f"{_INDENT}continues along {n['direction']}, density {n.get('density', 'infinite')}:"
                f" throughput {n['throughput']}"
            )
        case "miss":
            return f"  environment: {n['radiance']}, weight {n['weight']}: adds {n['contribution']}"
        case "end":
            return f"  ends: {step.about}"
        case _:
            clamped = "" if n["clamp"] == "1" else f", the rest scaled by {n['clamp']} to suppress fireflies"
            passes = "".join(f"\n{_INDENT}{layer} {n[layer]}" for layer in n if layer not in _SUM)
            return f"  sum: {n['radiance']}, of which {n['direct']} is direct{clamped}{passes}"
