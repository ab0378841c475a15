"""The submit command and its options. Its steps are in `mesh/cli/submitting`."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any

import click

from mesh.cli.jobs.collect import output_options
from mesh.cli.jobs.progressive import progressive_options
from mesh.cli.local.consent import before_submitting
from mesh.cli.options.movies import movie_options
from mesh.cli.options.terms import terms_options
from mesh.cli.shared.completers import complete_engines
from mesh.cli.shared.misuse import slips
from mesh.cli.shared.volume_paths import VolumePath
from mesh.cli.submitting.command import Resolution, SubmitCommand
from mesh.cli.submitting.flags import read_flags
from mesh.cli.submitting.planning import check_together, plan_jobs
from mesh.cli.submitting.repository import repository_options
from mesh.cli.submitting.scene_movie import notes_to_show
from mesh.cli.submitting.sending import submit_jobs


@click.command(cls=SubmitCommand, checks=True)
@click.argument("scene", nargs=-1, required=True, type=VolumePath(path_type=Path))
@click.option(
    "--frames",
    metavar="SET",
    help="The frames to render, such as 1-240, 1-240x2 (every second frame) or 1,5,10-20. Default: the scene's range, or 1.",
)
@click.option(
    "--resolution",
    type=Resolution(),
    help="Width and height in pixels. Default: the scene's resolution, or 960x540.",
)
@click.option(
    "--engine",
    metavar="NAME",
    shell_complete=complete_engines,
    help="The renderer to use. `mesh submit --engine NAME --help` lists its options. Default: chosen by the file extension of SCENE.",
)
@click.option(
    "--name",
    default="",
    metavar="NAME",
    help="The name of the job, or a prefix for several jobs. Default: the scene file's name, followed by --scene if the file has several.",
)
@click.option(
    "--wait-for-files",
    is_flag=True,
    help="Start the job once SCENE and all files that it refers to exist and have stopped changing.",
)
@click.option(
    "--with",
    "extra",
    metavar="PATH",
    multiple=True,
    type=VolumePath(readable=False),
    help="Also upload this file, folder or pattern, such as the data of a script. Can be repeated.",
)
@click.option(
    "--allow-missing",
    is_flag=True,
    help="Render even if textures or other files are missing or damaged.",
)
@click.option(
    "--allow-outside",
    is_flag=True,
    help="Also upload files outside the project folder that SCENE refers or links to.",
)
@click.option(
    "--snapshot",
    metavar="FILE",
    type=VolumePath(exists=True, dir_okay=False, path_type=Path),
    help="Render this copy of a .blend as if it were saved as SCENE. The Blender add-on sends unsaved work this way.",
)
@repository_options
@click.option(
    "--detach",
    is_flag=True,
    help="Submit the job and exit. The frames stay in the mesh until you run `mesh collect`.",
)
@click.option(
    "--deliver",
    is_flag=True,
    help="Submit the job and exit. This machine's node writes the frames, also after a restart.",
)
@click.option(
    "--unlisted",
    is_flag=True,
    help="Leave the job out of job lists once it is done, as the Blender add-on does with single frames.",
)
@click.option(
    "--scene-output",
    is_flag=True,
    help="Write the frames to the output path that is set in the .blend file, instead of -o.",
)
@click.option(
    "--movie",
    "movie_file",
    type=VolumePath(path_type=Path),
    metavar="FILE",
    help="Also encode the frames as this movie, such as shot.mp4. This machine's node writes it, also with --detach.",
)
@movie_options
@progressive_options
@terms_options
@output_options
def submit(scene: tuple[Path, ...], job_options: list[str] | None = None, **given: Any) -> None:
    """Render a scene on the mesh and save the frames here.

    SCENE is a file of type {kinds}. The files that it refers to are uploaded with it. Frames are written as they finish.
    Ctrl-C asks whether to detach from the job, leave the writing to the node, or cancel the job. If no node is running on this machine, the command starts a
    temporary one, so it works without any setup. On a member of a mesh, that node uses the other machines.

    Each SCENE becomes a job of its own, and so does each --scene. Nothing is submitted unless all of them pass the checks.

    SCENE can also be a job file (.toml), which holds these options for one job or many. Options on the command line replace
    those in the file. A .zip that `mesh archive` has written is rendered again as it was.

    Each renderer has its own options. To list them, name a scene: `mesh submit shot.blend --help`.

    With --wait-for-files, you can submit a job before its scene exists. The node on this machine watches for the missing
    files, even after this command exits, and starts the job when they are complete. On this machine, `mesh jobs` shows what
    the job is waiting for, and `mesh cancel` cancels it.

    \b
    Examples:
      {examples}
    """
    mistakes = slips()
    if job_options is None:
        planned = plan_jobs(scene, read_flags(given, mistakes), mistakes)
        check_together(planned, mistakes)
    else:
        from mesh.cli.job_files.planning import plan_job_files

        planned = plan_job_files(scene, job_options, mistakes)
    mistakes.tell()
    for job in planned:
        about = f"{job.order.name}: " if len(planned) > 1 else ""
        for warning in notes_to_show(job.order, job.movie):
            click.echo(f"Note: {about}{warning}", err=True)
    for name in dict.fromkeys(job.order.engine.name for job in planned if job.order.engine.runs_programs):
        before_submitting(name)
    sys.exit(submit_jobs(planned))
