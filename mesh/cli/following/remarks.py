"""Notes printed while frames are written: why a frame is black or white or had its exposure adjusted, or may be late."""

from __future__ import annotations

from dataclasses import replace

from mesh.cli.shared.printed import collect_command
from mesh.engines.protocol import Existing
from mesh.jobs.results.collection import FrameWritten, Looked
from mesh.jobs.results.outputs import Format
from mesh.model.look import Look, Metering, Remark
from mesh.model.site_status import site_words


def remark_sentence(
    written: FrameWritten, job: str, output: str | None, formats: tuple[Format, ...], look: Look
) -> str:
    """The message for a frame's remark. `job` is empty if nothing can be collected after this command ends."""
    frame = f"frame {written.frame}"
    suits = written.suits or 0.0
    match written.remark:
        case Remark.EMPTY:
            return (
                f"{frame} is black: the camera sees no surface, and the background is dark. Choose another camera with"
                " --camera, or add a background with --environment sky"
            )
        case Remark.UNLIT:
            return (
                f"{frame} is black: no light reaches the surfaces that the camera sees. Add a light or an emissive material"
                " (Blender exports lights with Include > Punctual Lights). If the scene is open to the outside, you can"
                " light it with --environment sky"
            )
        case Remark.METERED:
            change, shade = ("darkened", "white") if suits < 0.0 else ("brightened", "black")
            return (
                f"the PNGs of this job are {change} by {abs(suits):.1f} stops, because they would otherwise be {shade}."
                " Use --exposure 0 to turn this off. The EXRs are not affected"
            )
    shade = "black" if written.remark is Remark.DARK else "white"
    if written.suits is None:
        return f"{frame} is {shade} at this exposure; change it with --exposure STOPS"
    again = "--exposure auto"
    if job:
        suited = replace(look, exposure=0.0, metering=Metering.ALWAYS)
        again = collect_command(job, output, formats, suited, Existing.OVERWRITE)
    return f"{frame} is {shade} at this exposure; choose the exposure automatically with: {again}"


def unreachable_sites(look: Looked) -> list[str]:
    """One note for each site that is out of reach and has rendered part of the job."""
    rendered = {share.node for share in look.job.shares}
    sites = {node.site for node in look.mesh.nodes if node.out_of_reach and node.node in rendered}
    return [
        f"the site {site_words(site)} is out of reach; frames that only its nodes hold are delayed"
        for site in sorted(sites)
    ]
