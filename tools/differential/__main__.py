"""Compare the farm with Blender alone on generated scenes. See docs/design/differential.md."""

from __future__ import annotations

import argparse
import os
import sys
from collections.abc import Sequence
from contextlib import AbstractContextManager, closing
from itertools import chain
from pathlib import Path

from mesh.engines.blender.cards import PIECE_SIDE_VARIABLE
from tools.differential import report, runs
from tools.differential.batches import command as batches
from tools.differential.batches import recipes as batch_recipes
from tools.differential.blenders import ROOT, Blender, BlenderFailed, find_blender
from tools.differential.displays.trials import display_cases, try_cases
from tools.differential.farm import THIS_PYTHON
from tools.differential.live.command import try_edits, try_seeds
from tools.differential.live.trials import running_live_bench
from tools.differential.playheads.trials import subjects_of, try_subjects
from tools.differential.recipes import CHOICES, BadRecipe, is_possible, parse
from tools.differential.retakes import saves
from tools.differential.retakes import trials as retakes
from tools.differential.retakes.extras import DRAWN
from tools.differential.trials import Bench, Verdict, running_bench
from tools.harness import dataclass_cache, fork_server, software_card
from tools.harness.system_blender import USUAL, NoPythonForBlender
from tools.releases.install import has_history, install_release

_PROGRAM = "python -m tools.differential"
_LOG = "results.jsonl"


def _seeds(text: str) -> range:
    first, _, last = text.partition("-")
    if not (first.isdecimal() and (last or first).isdecimal() and int(first) <= int(last or first)):
        raise argparse.ArgumentTypeError(f"{text!r} is not a seed or a range such as 1000-1299")
    return range(int(first), int(last or first) + 1)


def _release(commit: str) -> str:
    if not has_history(commit):
        raise argparse.ArgumentTypeError(f"this checkout has no commit {commit}")
    return commit


def _parser() -> argparse.ArgumentParser:
    common = argparse.ArgumentParser(add_help=False)
    common.add_argument("--blender", default=USUAL, help="debian, newest or a version (default: %(default)s)")
    common.add_argument("--card", action="store_true", help="render on the software card, in 4.5 or 4.2")
    common.add_argument("--release", type=_release, metavar="COMMIT", help="install and test this commit")
    common.add_argument(
        "--folder",
        type=Path,
        default=ROOT / "build" / "differential",
        help="where the log and the scenes that did not pass are kept (default: build/differential)",
    )
    parser = argparse.ArgumentParser(prog=_PROGRAM, description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    run = commands.add_parser("run", parents=[common], help="try the seeds that the log does not have yet")
    run.add_argument("seeds", type=_seeds, help="such as 1000-1299")
    run.add_argument("--again", action="store_true", help="also repeat the scenes that did not pass")
    run.add_argument("--fill", action="store_true", help="then add scenes for the pairs that are not covered")
    run.add_argument("--only", choices=sorted(runs.KINDS), help="turn each seed's scene into this kind")
    run.add_argument("--no-reduce", action="store_true", help="do not reduce failures")
    scene = commands.add_parser("scene", parents=[common], help="try one scene, and keep its files")
    scene.add_argument("names", nargs="*", metavar="CHOICE", help="the choices that are not defaults")
    commands.add_parser("report", parents=[common], help="summarise the log")
    batch = commands.add_parser("batches", parents=[common], help="submit batches, and check each job")
    recipes = batch.add_mutually_exclusive_group(required=True)
    recipes.add_argument("seeds", nargs="?", type=_seeds, help="such as 1000-1059")
    recipes.add_argument("--choices", nargs="+", metavar="CHOICE", help="try this batch, and keep its files")
    batch.add_argument("--no-reduce", action="store_true", help="do not reduce failures")
    live = commands.add_parser("live", parents=[common], help="edit a scene during a live view")
    sequences = live.add_mutually_exclusive_group(required=True)
    sequences.add_argument("seeds", nargs="?", type=_seeds, help="such as 1000-1049")
    sequences.add_argument("--edits", nargs="+", metavar="EDIT", help="try these, and keep the pictures")
    live.add_argument("--no-reduce", action="store_true", help="do not reduce failures")
    retake = commands.add_parser(
        "retakes", parents=[common], help="edit shots, and check what --reuse reuses"
    )
    retake.add_argument(
        "seeds", type=_seeds, help=f"such as 1000-1049; each makes {len(retakes.KINDS)} edits"
    )
    retake.add_argument("--renderer", choices=sorted(DRAWN), help="default: Cycles")
    saved = commands.add_parser(
        "saves", parents=[common], help="edit shots, and check which frames --update keeps"
    ).add_mutually_exclusive_group(required=True)
    saved.add_argument("seeds", nargs="?", type=_seeds, help=f"each makes {len(saves.KINDS)} edits")
    saved.add_argument("--files", nargs="+", type=Path, help="only look around in copies of these files")
    playheads = commands.add_parser(
        "playheads", parents=[common], help="check which kinds of animation ignore the playhead"
    )
    playheads.add_argument("--subjects", nargs="+", default=[], metavar="NAME", help="try only these")
    playheads.add_argument("--write", action="store_true", help="write the outcome into this Blender's list")
    commands.add_parser(
        "displays", parents=[common], help="compare the movie of each display with Blender's own"
    ).add_argument("--all", action="store_true", help="try every view and every codec with each display")
    commands.add_parser("choices", help="list the choices")
    return parser


def _folder(options: argparse.Namespace) -> Path:
    folder = Path(
        options.folder, f"{options.release or 'checkout'}-{options.blender}{'-card' * options.card}"
    ).resolve()
    folder.mkdir(parents=True, exist_ok=True)
    return folder


def _card(options: argparse.Namespace) -> dict[str, str]:
    if options.card and options.command in ("batches", "live", "retakes", "saves", "playheads", "displays"):
        raise BadRecipe(f"`{options.command}` does not run on the software card. Remove --card.")
    if not options.card:
        return {}
    return software_card.prepare(options.blender).variables() | {PIECE_SIDE_VARIABLE: "32"}


def _bench(options: argparse.Namespace, blender: Blender) -> AbstractContextManager[Bench]:
    python = install_release(options.release, extras="movie") if options.release else THIS_PYTHON
    return running_bench(blender, _folder(options), python)


def _scene(options: argparse.Namespace, blender: Blender) -> bool:
    recipe = parse(options.names)
    if not is_possible(recipe, blender.abilities):
        raise BadRecipe(
            f"These choices do not fit together in Blender {blender.version}. "
            f"`{_PROGRAM} choices` lists what each one needs."
        )
    with _bench(options, blender) as bench:
        outcome = bench.judge(recipe)
    print(f"{outcome.verdict}: see {bench.folder_of(recipe)}", *outcome.details.splitlines(), sep="\n  ")
    return outcome.verdict is Verdict.SAME


def _run(options: argparse.Namespace, blender: Blender) -> bool:
    log = _folder(options) / _LOG
    scenes = chain(
        runs.not_passed(log) if options.again else (),
        runs.not_tried(log, options.seeds, blender.abilities, options.only),
        runs.for_uncovered_pairs(log, blender.abilities) if options.fill else (),
    )
    with _bench(options, blender) as bench:
        runs.run(bench, scenes, log, reduces=not options.no_reduce)
    return _report(options, blender)


def _report(options: argparse.Namespace, blender: Blender) -> bool:
    results = report.read(_folder(options) / _LOG)
    print(*report.summary(results, blender.abilities, _command("scene", options)), sep="\n")
    return report.has_passed(results)


def _command(name: str, options: argparse.Namespace) -> str:
    """The beginning of a command with the same Blender and nodes."""
    command = f"{_PROGRAM} {name}"
    if options.blender != USUAL:
        command += f" --blender {options.blender}"
    if options.card:
        command += " --card"
    if options.release:
        command += f" --release {options.release}"
    return command


def _batches(options: argparse.Namespace, blender: Blender) -> bool:
    recipe = batch_recipes.parse(options.choices or ())
    if unmet := batch_recipes.unmet_needs(recipe, blender.basic_abilities):
        raise BadRecipe(
            f"These choices do not fit together in Blender {blender.version}: {'; '.join(unmet)}."
        )
    with _bench(options, blender) as bench:
        if options.choices:
            return batches.try_recipe(bench, recipe)
        return batches.try_seeds(
            bench, options.seeds, _command("batches", options), reduces=not options.no_reduce
        )


def _live(options: argparse.Namespace, blender: Blender) -> bool:
    if options.release or "sample_ranges" not in blender.abilities:
        raise BadRecipe("Live views are tried with this checkout, and with Blender 4.4 or newer.")
    with running_live_bench(blender, _folder(options) / "live") as bench:
        if options.edits:
            return try_edits(bench, options.edits)
        return try_seeds(bench, options.seeds, _command("live", options), reduces=not options.no_reduce)


def _retakes(options: argparse.Namespace, blender: Blender) -> bool:
    if options.release:
        raise BadRecipe("Retakes are tried with this checkout.")
    with closing(retakes.RetakeBench(blender, _folder(options))) as bench:
        return retakes.try_seeds(bench, options.seeds, blender.abilities, [*filter(None, [options.renderer])])


def _saves(options: argparse.Namespace, blender: Blender) -> bool:
    if options.release:
        raise BadRecipe("Saves are tried with this checkout.")
    with closing(saves.SaveBench(blender, _folder(options))) as bench:
        return (
            saves.try_files(bench, options.files) if options.files else saves.try_seeds(bench, options.seeds)
        )


def _playheads(options: argparse.Namespace, blender: Blender) -> bool:
    if options.release:
        raise BadRecipe("Playheads are tried with this checkout.")
    known = subjects_of(blender)
    if unknown := [name for name in options.subjects if name not in known]:
        raise BadRecipe(f"There is no subject named {unknown[0]}. Choose from: {' '.join(known)}")
    return try_subjects(blender, options.subjects, _folder(options), writes=options.write)


def _displays(options: argparse.Namespace, blender: Blender) -> bool:
    with _bench(options, blender) as bench:
        return try_cases(bench, display_cases(blender, every_view=options.all))


def _list_choices() -> None:
    for slot, choices in CHOICES.items():
        print(slot.name.lower())
        for one in choices:
            rules = (("has", one.traits - {one.name}), ("needs", one.needs), ("avoids", one.avoids))
            text = "; ".join(f"{word} {' '.join(sorted(traits))}" for word, traits in rules if traits)
            print(f"  {one.name:34}{'default; ' * one.is_default}{text}".rstrip("; "))


def main(arguments: Sequence[str]) -> int:
    options = _parser().parse_args(arguments)
    if options.command == "choices":
        _list_choices()
        return 0
    try:
        with closing(
            Blender(find_blender(options.blender), _folder(options) / "blender.log", _card(options))
        ) as blender:
            commands = {
                "run": _run,
                "scene": _scene,
                "report": _report,
                "batches": _batches,
                "live": _live,
                "retakes": _retakes,
                "saves": _saves,
                "playheads": _playheads,
                "displays": _displays,
            }
            return 0 if commands[options.command](options, blender) else 1
    except (BadRecipe, BlenderFailed, NoPythonForBlender, software_card.NoSoftwareCard) as error:
        print(error, file=sys.stderr)
        return 2


if __name__ == "__main__":
    # These save processor time in the many short processes, as they do in the tests.
    os.environ |= {"OMP_NUM_THREADS": "1", dataclass_cache.VARIABLE: "1"}
    for variable in (
        "PYTHONDONTWRITEBYTECODE",
        "OCIO",
    ):  # the nodes must not have the user's colour configuration
        os.environ.pop(variable, None)
    fork_server.enable()
    sys.exit(main(sys.argv[1:]))
