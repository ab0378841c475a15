"""The engine that encodes the segments of a movie and joins them. `mesh/jobs/kinds/movie` submits its jobs."""

from __future__ import annotations

from collections.abc import Mapping

from mesh.engines.contract import Build, Engine, Plan, Scene, Session, Wish
from mesh.engines.movie_options import ENGINE, MovieOptions
from mesh.errors import ExitCode, MeshError
from mesh.media.codecs import codec_version
from mesh.model.traits import Traits


class NotARenderer(MeshError):
    """The movie engine renders no scenes. Use `mesh submit SCENE --movie FILE`, or `mesh encode`."""

    exit_code = ExitCode.USAGE


class Movie(Engine[MovieOptions]):
    name = ENGINE
    about = "movies, for mesh encode"
    options = MovieOptions
    internal = True
    writes_files = True
    runs_programs = False

    def builds(self, settings: Mapping[str, object]) -> tuple[Build, ...]:  # noqa: ARG002 - it has none
        """Segments can be joined only if the same codec version has made all of them."""
        return (Build(version),) if (version := codec_version()) else ()

    def plan(self, wish: Wish[MovieOptions]) -> Plan[MovieOptions]:  # noqa: ARG002 - it has no scenes
        raise NotARenderer()

    def traits(self, options: MovieOptions) -> Traits:  # noqa: ARG002 - always the same
        """There is no tolerance, and so no audit: two correct encodings may differ."""
        return Traits()

    def open(self, scene: Scene[MovieOptions]) -> Session:
        from mesh.engines.movie.session import MovieSession

        return MovieSession(scene)
