"""The type of the people parser."""

from scenivid.perception.people_parser import Parser

__all__ = ["Parser"]
