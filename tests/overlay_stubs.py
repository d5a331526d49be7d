"""Stands in for the overlay network."""

from unittest.mock import Mock

from scenivid.perception.overlays import Lettering


def stub_network(answers):
    """A network that finds no print. `answers` are the overlays of each call, or a function of the image."""
    overlays = Mock(side_effect=answers)

    def examine(rgb):
        probability = overlays(rgb)
        return Lettering(probability, 0 * probability[::8, ::8])

    return Mock(side_effect=examine)
