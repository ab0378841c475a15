"""The URLs and revisions that --git and --svn accept."""

from __future__ import annotations

from pathlib import Path

import pytest

from mesh.jobs.inputs.checkouts.repository import BadRepository, BadRevision, check_revision, parse_repository


@pytest.mark.parametrize(
    ("system", "text", "shown"),
    [
        ("git", "https://ada:secret@example.com:8443/film.git/", "https://example.com:8443/film.git"),
        ("git", "https://secret@example.com/film", "https://example.com/film"),
        ("git", "https://ada@studio.example:secret@example.com/a@b", "https://example.com/a@b"),
        ("git", "ssh://git:secret@[::1]:22/film", "ssh://git@[::1]:22/film"),
        ("git", "git@example.com:studio/film.git", "git@example.com:studio/film.git"),
        ("git", "file:///srv/my film", "file:///srv/my film"),
        ("svn", "svn+ssh://ada@example.com/film/trunk", "svn+ssh://ada@example.com/film/trunk"),
    ],
)
def test_a_url_is_kept_without_its_credentials(system, text, shown):
    repository = parse_repository(system, text, Path())
    assert repository.url == shown
    assert "secret" not in repr(repository) + repository.redact(f"fatal: unable to access '{text}'")


@pytest.mark.parametrize("system", ["git", "svn"])
@pytest.mark.parametrize(
    "text",
    [
        *(
            "",
            "-u",
            "--upload-pack=x:y",
            "ext::sh -c x",
            "fd::7",
            "helper://host/x",
            "svn+x://host/x",
            "host:-x",
        ),
        *(
            "ssh://-oProxyCommand=x/y",
            "ssh://%2doProxyCommand=x@host/y",
            "svn+ssh://-x@host/y",
            "-oProxyCommand=x:y",
        ),
        *(
            "https://host/a\nb",
            "https://a%0ab@host/x",
            "https://host/x?token=secret",
            "https://ada:secret/x@host/y",
        ),
        "https://host/" + "x" * 1024,
    ],
    ids=lambda text: text[:30],
)
def test_a_url_that_could_be_an_option_or_a_command_is_refused(system, text):
    with pytest.raises(BadRepository) as refusal:
        parse_repository(system, text, Path("nowhere"))
    assert "secret" not in str(refusal.value)


def test_only_plain_revisions_are_accepted():
    for system, revisions in {
        "git": ("main~2", "v1.0^", "feature/küche"),
        "svn": ("r7", "HEAD", "{2024-05-01}"),
    }.items():
        for revision in revisions:
            check_revision(system, revision)
        for revision in (
            "",
            "-r",
            "--output=x",
            "+a:b",
            "a:b",
            "a..b",
            "a b",
            "$(x)",
            "a\n",
            "@{-1}",
            "refs/*",
        ):
            with pytest.raises(BadRevision):
                check_revision(system, revision)
