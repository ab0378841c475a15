"""The process that decodes other members' frames is confined, and other nodes get only a scene's playback files."""

import pytest
import trio
from PIL import Image

from mesh.engines.display_protocol import IMAGE_FILE, MergeImages
from mesh.model.ids import JobId
from mesh.node.errors import ServiceDown
from mesh.node.previews.decoder import FrameDecoder
from mesh.node.previews.errors import PreviewFailed
from mesh.node.previews.playback import Playbacks
from mesh.system import sandbox
from mesh.wire.previews import PlaybackFileRequest


@pytest.mark.skipif(not sandbox.confinement().whole, reason="this machine has no sandbox")
def test_the_decoder_reads_only_the_files_that_it_is_given(tmp_path):
    private = tmp_path / "private.jpg"
    Image.new("RGB", (8, 4), "white").save(private)
    decoder = FrameDecoder(tmp_path / "spool", unconfined=lambda: False)

    async def decode(name):
        async with decoder.scratch() as scratch:
            (scratch / "given.jpg").hardlink_to(private)
            return await decoder.ask(MergeImages((name,)), scratch, (IMAGE_FILE,))

    async def main():
        async with trio.open_nursery() as nursery:
            await nursery.start(decoder.run)
            assert (await decode("given.jpg")).statistics.peak == 255
            with pytest.raises(PreviewFailed, match=r"private\.jpg"):
                await decode(str(private))
            nursery.cancel_scope.cancel()

    trio.run(main)


def test_a_request_that_comes_while_the_node_stops_is_refused(tmp_path):
    """A task that was copying its inputs in a thread goes on after it has been cancelled."""
    decoder = FrameDecoder(tmp_path / "spool", unconfined=lambda: True)

    async def main():
        async with trio.open_nursery() as nursery:
            await nursery.start(decoder.run)
            nursery.cancel_scope.cancel()
        with pytest.raises(ServiceDown, match="previews is not running"):
            await decoder.ask(MergeImages(()), tmp_path, (IMAGE_FILE,))

    trio.run(main)


def test_a_request_for_a_playback_file_cannot_name_the_scene():
    with pytest.raises(PreviewFailed, match="not a playback file"):
        trio.run(Playbacks(None, None).serve, PlaybackFileRequest(1, JobId(bytes(32)), "shot.blend"))
