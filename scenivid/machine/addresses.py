"""Addresses of a page on this machine: the one to open here, and the one for others in the network."""

from __future__ import annotations

import ipaddress

import psutil

_WILDCARD_HOSTS = ("", "0.0.0.0", "::")
"""Hosts that stand for all of this machine's addresses. No browser on Windows opens them."""
_VIRTUAL_INTERFACES = (
    "docker",
    "br-",
    "veth",
    "virbr",
    "vmnet",
    "vboxnet",
    "vethernet",
    "utun",
    "tun",
    "tailscale",
    "wg",
)
"""How the networks begin that a phone isn't in: those of containers, virtual machines and tunnels."""


def local_url(host: str, port: int, path: str = "") -> str:
    """The address that a browser on this machine opens for a server that listens at `host`."""
    if host in _WILDCARD_HOSTS:
        host = "::1" if host == "::" else "127.0.0.1"
    return f"http://{f'[{host}]' if ':' in host else host}:{port}/{path}"


def lan_url(host: str, port: int, path: str = "") -> str | None:
    """The address that others in the network open; None if they can't."""
    if host not in _WILDCARD_HOSTS:
        return None if _is_loopback(host) else local_url(host, port, path)
    found = lan_addresses()
    return local_url(found[0], port, path) if found else None


def lan_addresses() -> list[str]:
    """This machine's IPv4 addresses, the likeliest first: of home networks, not of virtual ones."""
    up = {name for name, state in psutil.net_if_stats().items() if state.isup}
    found = []
    for name, addresses in psutil.net_if_addrs().items():
        for one in addresses:
            if name not in up or one.family.name != "AF_INET" or _is_loopback(one.address):
                continue
            away = ipaddress.ip_address(one.address).is_link_local  # nobody gave it one
            virtual = name.lower().startswith(_VIRTUAL_INTERFACES)
            found.append((away, virtual, not one.address.startswith("192.168."), one.address))
    return [address for *_, address in sorted(found)]


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"
