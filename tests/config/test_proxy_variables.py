"""`https_proxy` and `no_proxy`, in the forms that other programs accept. No test here opens a connection."""

from __future__ import annotations

import pytest

from mesh.config.proxy_variables import environment_proxies
from mesh.config.values import NO_PROXY, Proxy


@pytest.fixture(autouse=True)
def clean_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("https_proxy", "HTTPS_PROXY", "no_proxy", "NO_PROXY"):
        monkeypatch.delenv(name, raising=False)


@pytest.mark.parametrize(
    ("value", "proxy"),
    [
        ("http://proxy.example", Proxy("proxy.example", 80)),
        ("proxy.example", Proxy("proxy.example", 80)),
        ('"HTTP://proxy.example:3128/" ', Proxy("proxy.example", 3128)),
        ("http://ada@proxy.example:3128", Proxy("proxy.example", 3128, "ada:")),
        ("ada:p@ss%3A#@proxy.example", Proxy("proxy.example", 80, "ada:p@ss:#")),
        ("http://[::1]:3128", Proxy("::1", 3128)),
    ],
)
def test_the_proxy_is_read(value: str, proxy: Proxy, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HTTPS_PROXY", value)
    assert environment_proxies(("paris", 443)) == (proxy, None)


@pytest.mark.parametrize(
    ("entries", "bypassed", "proxied"),
    [
        ("localhost, 10.0.0.0/8", "10.2.3.4", "11.0.0.1"),
        ("192.168.1.7/24", "192.168.1.20", "paris"),
        ("fd00::/8 ::1", "fd12::5", "10.0.0.1"),
        ("[::1]:7401", "::1", "::2"),
        ("10.0.0.1", "10.0.0.1", "110.0.0.1"),
        ("*.Studio.example", "render.studio.example", "mystudio.example"),
        (".studio.example", "studio.example", "example"),
        ("paris:7401;berlin:443", "paris", "berlin"),
    ],
)
def test_no_proxy_lists_hosts_domains_and_ranges(
    entries: str, bypassed: str, proxied: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("https_proxy", "proxy.example")
    monkeypatch.setenv("no_proxy", entries)
    assert environment_proxies((bypassed, 7401)) == NO_PROXY
    assert environment_proxies((proxied, 7401)) != NO_PROXY


@pytest.mark.parametrize(
    "value", ["socks5://ada:secret@proxy:1080", "http://ada:secret@proxy:port", "http://"]
)
def test_an_unusable_proxy_is_logged_once_without_its_password(
    value: str, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setenv("https_proxy", value)
    assert environment_proxies(("paris", 443)) == environment_proxies(("berlin", 443)) == NO_PROXY
    (message,) = caplog.messages
    assert "https_proxy is ignored" in message and "secret" not in message


def test_an_unusable_entry_is_logged_and_the_others_apply(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setenv("https_proxy", "proxy.example")
    monkeypatch.setenv("no_proxy", "10.0.0.0/33,*")
    assert environment_proxies(("paris", 443)) == NO_PROXY
    (message,) = caplog.messages
    assert "'10.0.0.0/33' in no_proxy is ignored" in message
