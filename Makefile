# Two commands: `make demo` installs little and shows a result, `make test` installs the rest and passes the tests.
PYTHON ?= python3
VENV := .venv
BIN := $(VENV)/bin
BASE := $(VENV)/.base
READY := $(VENV)/.installed
INSTALL := $(BIN)/python -m pip install --quiet --constraint constraints.txt --editable

.PHONY: demo check test quick slow-marks lint type docs web gpu clean

demo: $(BASE)
	mkdir -p out
	$(BIN)/scenivid stylize examples/demo.mp4 out/demo.mp4 --style anime --overwrite
	$(BIN)/scenivid compare examples/demo.mp4 out/demo.mp4 out/demo-compare.mp4 --overwrite
	@echo "Now \`scenivid\` is a command after: . $(BIN)/activate"

# `check`, `quick` and `test` take folders, files or node IDs: make check TESTS="tests/engine tests/test_cli.py"
check: lint
	$(MAKE) --no-print-directory --jobs=2 type quick

# Python keeps what it compiles, also where the environment forbids it: the tests start it hundreds of times.
test quick: export PYTHONDONTWRITEBYTECODE =
test quick: export OMP_NUM_THREADS = 1
# The runner loads torch before conftest.py can set this.
test: export OMP_WAIT_POLICY = PASSIVE
test: $(READY)
	$(BIN)/python tests/parts.py $(TESTS)

quick: $(READY)
	$(BIN)/python tests/parts.py --quick $(TESTS)

# Renews tests/slow_tests.txt from the durations that the last run of the tests recorded.
slow-marks: $(READY)
	$(BIN)/python tests/durations.py

lint: $(READY)
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .

type: $(READY)
	$(BIN)/mypy

docs: $(BASE)
	$(INSTALL) ".[docs]"
	NO_MKDOCS_2_WARNING=1 $(BIN)/python -m mkdocs build --strict

# The browser app, into build/web; `make docs` then places it into the site.
web: $(BASE)
	npm ci --prefix web --silent
	$(BIN)/python web/export_styles.py build/web
	node web/build.mjs build/web

# On a machine with a GPU: its tests, bench, and the chain for twenty minutes, into out/gpu.
PHOTOS ?= data/open/photos
ANIME ?= data/open/paintings
gpu: $(READY)
	$(BIN)/python train/speed/gpu_report.py --out out/gpu --photos $(PHOTOS) --anime $(ANIME)

$(BASE): pyproject.toml constraints.txt
	$(PYTHON) -m venv $(VENV)
	$(INSTALL) . --no-compile  # a third of the time; what is imported is compiled then
	touch $(BASE)

$(READY): $(BASE)
	$(INSTALL) ".[train,eval,onnx,ui,dev,docs]" --no-compile
	touch $(READY)

clean:
	rm -rf $(VENV) out build *.egg-info
