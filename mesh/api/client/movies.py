"""The methods of `Client` that request and download movies."""

from __future__ import annotations

from collections.abc import Iterator

from mesh.api.bodies.movies import MovieJobs, MovieRequest
from mesh.api.client.base import BaseClient, job_path
from mesh.media.description import NO_OVERRIDES


class MovieClient(BaseClient):
    def make_movie(self, job: str, request: MovieRequest | None = None) -> MovieJobs:
        """Have the farm encode a job's frames. The default is a review movie that stays on the farm."""
        if request and request.timed_text:
            self.require_this_release("a movie with subtitles", since="0.3.0")
        if request and (
            request.source != NO_OVERRIDES or request.channel_order or request.sound_start is not None
        ):
            self.require_this_release("a movie with options for its source or sound", since="0.3.0")
        return self._post(MovieJobs, f"{job_path(job)}/movie", request or MovieRequest())

    def movie(self, job: str) -> Iterator[bytes]:
        """Yield the newest movie of a job that browsers can play, or the result of a job that is itself a movie."""
        return self._download(f"{job_path(job)}/movie", f"the movie of {job}")
