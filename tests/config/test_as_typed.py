"""mesh.toml as editors save it and people type it, names in any script, and one file shared among releases."""

from __future__ import annotations

import json
import re
import tomllib
import unicodedata
from contextlib import suppress
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

import mesh
from mesh.config.load import load_config
from mesh.config.names import name_from_host, read_name
from mesh.config.settings import NodeConfig
from mesh.config.toml_file import BadToml, parse_toml
from mesh.errors import BadConfig
from mesh.node.rendering.installed import installed_engines

PLAIN = '# Für das Büro\nname = "Büro-1"\ntags = ["gpu", "fast"]\nthreads = 2\n[cache]\nlimit = "20.5 GB"\n'


@pytest.fixture
def warnings() -> list[str]:
    return []


@pytest.fixture
def load(tmp_path: Path, warnings: list[str]):
    def load(content: str | bytes) -> NodeConfig:
        file = tmp_path / "mesh.toml"
        file.write_bytes(content.encode() if isinstance(content, str) else content)
        return load_config(file, warn=warnings.append)

    return load


@pytest.mark.parametrize(
    "content",
    [
        pytest.param(PLAIN, id="UTF-8"),
        pytest.param(PLAIN.replace("\n", "\r\n").encode("utf-8-sig"), id="Notepad"),
        pytest.param(("\ufeff" + PLAIN.replace("\n", "\r\n")).encode("utf-16-le"), id="PowerShell"),
        pytest.param(("\ufeff" + PLAIN).encode("utf-16-be"), id="big-endian UTF-16"),
        pytest.param(PLAIN[:-19].encode() + PLAIN[-19:].encode("utf-16-le"), id="appended by PowerShell"),
        pytest.param(PLAIN.replace("\n", "\r") + "\x1a", id="old line and file ends"),
        pytest.param(unicodedata.normalize("NFD", PLAIN), id="decomposed accents"),
        pytest.param(re.sub('"(.*?)"', r"“\1”", PLAIN), id="curly quotes"),
        pytest.param(re.sub('"(.*?)"', r"„\1“", PLAIN), id="German quotes"),
        pytest.param(re.sub('"(.*?)"', r"‘\1’", PLAIN), id="single curly quotes"),
        pytest.param(PLAIN.replace('-1"', "-1”"), id="one curly quote"),
        pytest.param(PLAIN.replace(" ", "\xa0"), id="no-break spaces"),
        pytest.param(PLAIN.replace("threads", "\u200bthreads"), id="zero-width space"),
        pytest.param(PLAIN.replace("= 2", '= "2"'), id="quoted number"),
        pytest.param(PLAIN.replace('["gpu", "fast"]', '"gpu, fast"'), id="list as text"),
        pytest.param(PLAIN.replace("20.5", "20,5"), id="decimal comma"),
    ],
)
def test_a_file_is_read_however_it_was_saved_or_typed(
    load, warnings: list[str], content: str | bytes
) -> None:
    config = load(content)
    assert (config.name, config.tags, config.threads) == ("Büro-1", ("gpu", "fast"), 2)
    assert config.cache.limit == 20_500_000_000
    assert warnings == []


def test_a_guessed_encoding_is_reported(load, warnings: list[str]) -> None:
    assert load(PLAIN.encode("cp1252")).name == "Büro-1"
    (warning,) = warnings
    assert 'line 2 is not UTF-8, and is read as Windows-1252: name = "Büro-1"' in warning


def test_words_and_fractions_may_be_quoted_in_any_case(load) -> None:
    config = load('exclusive = "True"\nlog_level = "DEBUG"\nsite.relay = "Never"\njobs.keep_days = "0,5"')
    assert (config.exclusive, config.log_level) == (True, "debug")
    assert (config.site.relay, config.jobs.keep_days) == ("never", 0.5)


@pytest.mark.parametrize("path", [r"C:\Users\ada\textures", r"D:\temp\new", "E:\\", r"\\nas\textures\today"])
def test_a_windows_path_means_the_same_with_and_without_escapes(load, path: str) -> None:
    assert load(f"libraries = [\"{path}\", {json.dumps(path)}, '{path}']").libraries == (path,) * 3


@given(st.text("a#'\"\\“”‘’\xa0\n\t ", max_size=8).filter(lambda value: not value.startswith("\\a")))
def test_valid_strings_and_comments_are_never_repaired(value: str) -> None:
    quoted = json.dumps(value, ensure_ascii=False)
    for form in (quoted, f'""{quoted}""', f"'{value}'", f"'''{value}'''", f"1 # {quoted}"):
        text = f"key = {form}\nnext = 'b'"
        with suppress(tomllib.TOMLDecodeError):
            assert tomllib.loads(text) == parse_toml(text.encode(), pytest.fail)


@given(st.binary(max_size=20) | st.text("a=1[]\"'“\\\n\r\u2028: ", max_size=12).map(str.encode))
def test_any_bytes_are_parsed_or_refused_with_a_remedy(data: bytes) -> None:
    try:
        result = parse_toml(data, lambda _message: None)
    except BadToml as error:
        result = error.args
    assert isinstance(result, dict) or len(result) == 2


@pytest.mark.parametrize(
    ("line", "corrected"),
    [
        ("name = render7", 'name = "render7"'),
        ("name: render7", 'name = "render7"'),
        ("threads: 4  # of 8", "threads = 4"),
        ("headless = True", "headless = true"),
        ("cache.limit = 30 GB", 'cache.limit = "30 GB"'),
        (r'libraries = ["\projects\textures"]', r"libraries = ['\projects\textures']"),
    ],
)
def test_an_invalid_line_is_quoted_with_a_correction_that_works(load, line: str, corrected: str) -> None:
    with pytest.raises(BadConfig) as error:
        load(f"slots = 1\n{line}\n")
    assert "line 2 is not valid TOML" in str(error.value)
    assert repr(line) in str(error.value)
    assert str(error.value).endswith(f"Write: {corrected}")
    assert load(corrected) != load("")


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("threads ＝ 2", "U+FF1D FULLWIDTH EQUALS SIGN in column 9"),
        ("threads = four", "A number needs digits"),
        ('cache.limit = "1,500 GB"', "such as 20 GB"),
        (f'name = "{"渲" * 22}"', "at most 63 bytes"),
        (f'tags = ["{"ü" * 17}"]', "at most 32 bytes"),
        ('name = "a\\u202eb"', "letters, digits"),
        ("proxy = http://ada:se/cret@proxy:3128", 'Write: proxy = "http://…@proxy:3128"'),
    ],
)
def test_what_is_ambiguous_or_too_long_is_refused(load, text: str, message: str) -> None:
    with pytest.raises(BadConfig) as error:
        load(text)
    assert message in str(error.value)
    assert "cret" not in str(error.value)


@pytest.mark.parametrize("name", ["Büro-1", "渲染_2", "рендер.3", "कंप्यूटर", "เครื่อง", "렌더"])
def test_names_and_tags_work_in_any_script_and_either_normal_form(load, name: str) -> None:
    decomposed = unicodedata.normalize("NFD", name)
    config = load(f'name = "{decomposed}"\ntags = ["{decomposed}"]')
    assert (config.name, config.tags) == (name, (name,))
    assert name_from_host(f"{decomposed}.example.com") == name.split(".", maxsplit=1)[0]


@given(st.text("aü渲𝒜\u0301\u202e -_", max_size=80))
def test_any_host_name_gives_a_name_that_certificates_and_gossip_accept(host: str) -> None:
    name = read_name(name_from_host(host))
    assert name.isprintable() and 0 < len(name.encode()) < 64


@pytest.mark.parametrize(
    ("text", "key"),
    [
        ("holidays = '12-24'", "holidays"),
        ("[jobs]\nquiet_minutes = 5", "jobs.quiet_minutes"),
        ("[portal]\nport = 8080", "portal"),
        ("[[printer]]\nfolder = '/in'", "printer"),
        ("[[site.links]]\nurl = 'a'\nweight = 2", "site.links.weight"),
    ],
)
def test_a_setting_of_a_newer_release_is_reported_and_ignored(
    load, warnings: list[str], text: str, key: str
) -> None:
    assert load(f"threads = 3\n{text}").threads == 3
    (warning,) = warnings
    assert f"mesh.toml: {key} is ignored" in warning


@pytest.mark.parametrize(
    ("text", "remedy"),
    [
        ("exlusive = true", "Did you mean exclusive?"),
        ("Log-Level = 'info'", "Did you mean log_level?"),
        ("[lisen]\nhost = '127.0.0.1'", "Did you mean listen?"),
        ("[cache]\nexclusive = true", "It belongs at the top of the file"),
        ("host = '127.0.0.1'", "It belongs under [listen]."),
        ("no-render = true", "Write slots = 0"),
        ("[portal]\nport = 1\nexclusive = true", "The key exclusive in it belongs at the top"),
        ("[listen]\ninterfaces = ['eth0']", "It may restrict access"),
        ("allowed_users = ['ada']", "It may restrict access"),
        ("[portal]\npassword = 'x'", "It may restrict access"),
    ],
)
def test_a_typing_error_or_a_possible_restriction_is_refused(load, text: str, remedy: str) -> None:
    with pytest.raises(BadConfig, match="there is no such setting") as error:
        load(text)
    assert remedy in str(error.value)


def test_a_marked_line_applies_from_its_release_on(
    load, warnings: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    text = (
        "threads = 2\n#[since 0.2] name = 'Büro'\n#[since 0.10.0] tags = ['new']\n#[since 9] listen.tls = 1\n"
    )
    assert tomllib.loads(text) == {"threads": 2}, "releases before 0.2 see comments"

    monkeypatch.setattr(mesh, "__version__", "0.2.0")
    assert (load(text).name, load(text).tags) == ("Büro", ())
    monkeypatch.setattr(mesh, "__version__", "0.10.0")
    assert (load(text).name, load(text).tags) == ("Büro", ("new",))
    assert warnings == []


def test_the_table_of_an_absent_engine_is_ignored_unless_it_is_misspelt(
    caplog: pytest.LogCaptureFixture,
) -> None:
    assert installed_engines({"houdini": {"programs": []}}) == installed_engines({})
    assert "[engines.houdini] in mesh.toml is ignored" in caplog.text
    with pytest.raises(BadConfig, match=r"engines\.blendr"):
        installed_engines({"blendr": {}})
