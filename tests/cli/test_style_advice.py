"""The command line says where a style's training data comes from."""

import json
from contextlib import suppress

from scenivid.cli import main


def test_the_provenance_of_a_style_covers_all_models_that_it_runs(capsys):
    def info(style):
        with suppress(SystemExit):
            main(["styles", "info", style, "--json"])
        return json.loads(capsys.readouterr().out)

    anime = info("anime")
    assert "people parser" in anime["notes"]
    for source in "COCO val2017", "Clothing Co-Parsing", "CID22", "ImageNet", "WIDER FACE":
        assert sum(source in line for line in anime["provenance"]) == 1
    assert info("cel")["provenance"] == []
