"""Errors of reading frames and sound, and of encoding movies."""

from __future__ import annotations

from mesh.errors import ExitCode, MeshError


class BadFrameRate(MeshError):
    """{text!r} is not a frame rate between 1 and {highest}. Write it like 24, 23.976 or 30000/1001."""

    exit_code = ExitCode.USAGE


class UnknownPreset(MeshError):
    """There is no preset {preset!r}. Choose one of {presets}."""

    exit_code = ExitCode.USAGE


class BadMovieExtension(MeshError):
    """{what} cannot be written to {name}. Use a file name that ends in {extensions}."""

    exit_code = ExitCode.USAGE


class BadMovieSize(MeshError):
    """The frames are {width}x{height}, but {codec} needs {needs}. Render at another resolution, or {@any-size-preset:encode a .mov
    file with --preset prores4444}, which accepts any size."""

    exit_code = ExitCode.USAGE


class MixedFrameSizes(MeshError):
    """{name} is {found}, but the movie is {expected}. All frames of a movie must have the same size. Render that frame
    again, or leave it out {@with-frames:with --frames}. If all of a job's frames are {found}, submit it with that --resolution."""


class MixedColorSpaces(MeshError):
    """{name} is in {found}, but the movie starts in {expected}, so it cannot keep the colour space of its source. Choose one for
    all frames, as in --colorspace pq."""

    exit_code = ExitCode.USAGE


class TooFewBits(MeshError):
    """{name} is HDR, which needs more than the 8 bits of this preset. Use --preset h265, or leave out --colorspace to get a
    tone-mapped movie."""

    exit_code = ExitCode.USAGE


class NoToneMapping(MeshError):
    """This machine's OpenImageIO is too old to tone-map HDR, because it lacks ACES 2.0. Upgrade it with `pipx upgrade
    render-mesh`, or with pip if you installed mesh that way."""


class UnknownDisplay(MeshError):
    """The colour space of the view {view!r} on the display {display!r} is not known, so it cannot be converted to {space}. Choose a
    view and a display whose colour space has a standard name or interop ID, or leave out --colorspace."""

    exit_code = ExitCode.USAGE


class UnreadableFrame(MeshError):
    """The image {name} cannot be read: {reason}. Render or copy it again."""


class UnusableSound(MeshError):
    """The sound file {path} cannot be used: {reason}. Choose another file with --sound."""

    exit_code = ExitCode.USAGE


class WrongSoundLength(MeshError):
    """The sound in {path} lasts {sound:.3f} s, but {frames} frames at {rate:.5g} fps last {movie:.3f} s. Export the sound
    for the same frames, {@check-timing:check --fps and --frames, or name the frame at which it starts with --sound-start}."""

    exit_code = ExitCode.USAGE


class SoundMissesFrames(MeshError):
    """If the sound in {path} starts at frame {start}, none of it plays during frames {first} to {last}. Check --sound-start."""

    exit_code = ExitCode.USAGE


class UnclearChannels(MeshError):
    """The sound in {name} cannot be used as it is: {reason}. {remedy}."""

    exit_code = ExitCode.USAGE


class BadChannelOrder(MeshError):
    """{text!r} is not a channel order. Write smpte, film, or a list such as L,C,R,Ls,Rs,LFE. The names are {names}, and - leaves
    a channel out."""

    exit_code = ExitCode.USAGE


class BadSoundOptions(MeshError):
    """{reason}."""

    exit_code = ExitCode.USAGE


class EncodingFailed(MeshError):
    """The movie could not be encoded: {reason}. Check that the disk has free space, or try another --preset."""


class SegmentsMismatch(MeshError):
    """The movie's segments cannot be joined: {reason}. Install the same version of PyAV on all nodes, and encode the movie
    again."""


class UnreadableMovie(MeshError):
    """The movie {path} cannot be read: {reason}. Encode it again."""


class UnusableMovie(MeshError):
    """No package can be made of {path}: {reason}. {remedy}."""

    exit_code = ExitCode.USAGE


class UnsettledSource(MeshError):
    """{name} cannot be converted: {reason}."""

    kind = "UnsettledSource"
    exit_code = ExitCode.USAGE


class UnknownColorSpace(MeshError):
    """The colour space {name!r} is not known. Give --source-colorspace one of {names}, or a name from OpenColorIO's studio
    configuration or from the one that you choose with --ocio."""

    kind = "UnknownColorSpace"
    exit_code = ExitCode.USAGE


class BadOverride(MeshError):
    """--source-{option} must be {needs}."""

    kind = "BadOverride"
    exit_code = ExitCode.USAGE
