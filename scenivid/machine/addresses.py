"""URLs of a server on this machine, for a local browser and for other devices on the LAN."""

from __future__ import annotations

import ipaddress

import psutil

LOOPBACK_HOSTS = ("127.0.0.1", "::1", "localhost")
_WILDCARD_HOSTS = ("", "0.0.0.0", "::")
"""Hosts that bind to all interfaces. Browsers on Windows can't open them."""
_VIRTUAL_INTERFACES = (
    "docker", "br-", "veth", "virbr", "vmnet", "vboxnet", "vethernet", "utun", "tun", "tailscale", "wg",
)  # fmt: skip
"""Name prefixes of the interfaces of containers, virtual machines and tunnels, which a phone can't reach."""


def local_url(host: str, port: int, path: str = "") -> str:
    """The URL at which a browser on this machine reaches a server that listens on `host`."""
    if host in _WILDCARD_HOSTS:
        host = "::1" if host == "::" else "127.0.0.1"
    return f"http://{f'[{host}]' if ':' in host else host}:{port}/{path}"


def lan_url(host: str, port: int, path: str = "") -> str | None:
    """The URL at which other devices on the network reach the server; None if they can't."""
    if host not in _WILDCARD_HOSTS:
        return None if _is_loopback(host) else local_url(host, port, path)
    candidates = lan_addresses()
    return local_url(candidates[0], port, path) if candidates else None


def lan_addresses() -> list[str]:
    """This machine's IPv4 addresses: those of home networks first, and virtual or link-local ones last."""
    up = {name for name, state in psutil.net_if_stats().items() if state.isup}
    candidates = []
    for name, addresses in psutil.net_if_addrs().items():
        for entry in addresses:
            if name not in up or entry.family.name != "AF_INET" or _is_loopback(entry.address):
                continue
            link_local = ipaddress.ip_address(entry.address).is_link_local  # DHCP assigned no address
            virtual = name.lower().startswith(_VIRTUAL_INTERFACES)
            candidates.append((link_local, virtual, not entry.address.startswith("192.168."), entry.address))
    return [address for *_, address in sorted(candidates)]


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"
