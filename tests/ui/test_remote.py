"""Addresses that open: on this machine, and on a phone in its network."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from scenivid.machine import addresses
from scenivid.machine.addresses import lan_url, local_url


@pytest.mark.parametrize(
    ("host", "opened"),
    [("127.0.0.1", "127.0.0.1"), ("0.0.0.0", "127.0.0.1"), ("::", "[::1]"), ("::1", "[::1]")],
)
def test_no_browser_is_sent_to_a_wildcard_address(host: str, opened: str) -> None:
    assert local_url(host, 7860, "key/") == f"http://{opened}:7860/key/"


def test_a_phone_gets_the_address_in_the_home_network(monkeypatch: pytest.MonkeyPatch) -> None:
    found = {
        "docker0": "172.17.0.1",
        "lo": "127.0.0.1",
        "eth1": "10.0.0.5",
        "wlan0": "192.168.1.7",
        "off": "192.168.1.2",
    }
    family = SimpleNamespace(name="AF_INET")
    networks = {name: [SimpleNamespace(family=family, address=address)] for name, address in found.items()}
    monkeypatch.setattr(addresses.psutil, "net_if_addrs", lambda: networks)
    states = {name: SimpleNamespace(isup=name != "off") for name in found}
    monkeypatch.setattr(addresses.psutil, "net_if_stats", lambda: states)
    assert lan_url("0.0.0.0", 7860, "key/") == "http://192.168.1.7:7860/key/"
    assert addresses.lan_addresses() == ["192.168.1.7", "10.0.0.5", "172.17.0.1"]
    assert lan_url("127.0.0.1", 7860) is None
