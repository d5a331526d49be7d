# Two commands: `make demo` installs little and shows a result, `make test` installs the rest and passes the tests.
PYTHON ?= python3
EXTRAS ?= train,eval,onnx,objects,dev,docs
VENV := .venv
BIN := $(VENV)/bin
BASE := $(VENV)/.base
READY := $(VENV)/.installed
NODE_MODULES := web/node_modules/.package-lock.json
PIP := $(BIN)/python -m pip install --quiet --constraint constraints.txt
INSTALL := $(PIP) --editable

.PHONY: demo check test test-slow test-all test-front-ends test-windows quick references kernel-record slow-marks lint type docs front-end web gpu clean

demo: $(BASE)
	mkdir -p out
	$(BIN)/scenivid stylize examples/demo.mp4 out/demo.mp4 --overwrite
	$(BIN)/scenivid compare examples/demo.mp4 out/demo.mp4 out/demo-compare.mp4 --overwrite
	@echo "Now \`scenivid\` is a command after: . $(BIN)/activate"

# `check`, `quick` and the `test` targets take folders, files or node IDs: make check TESTS="tests/engine tests/test_cli.py"
check: lint
	$(MAKE) --no-print-directory --jobs=2 type quick

# Python keeps what it compiles, also where the environment forbids it.
RUN_TESTS = PYTHONDONTWRITEBYTECODE= $(BIN)/pytest $(TESTS)

quick: $(READY)
	$(RUN_TESTS) --tier quick

test: $(READY)
	$(RUN_TESTS) --tier end-to-end --tier quick --tier torch

test-slow: $(READY)
	$(RUN_TESTS) --tier slow

test-all: $(READY)
	$(RUN_TESTS) --tier end-to-end --tier quick --tier torch --tier slow

# Runs the browser tests of the front ends that have changed, and records their pass, so that CI needn't repeat them.
test-front-ends: $(READY)
	PYTHONDONTWRITEBYTECODE= $(BIN)/python tests/front_ends.py

# The tests of the base installation, with Windows' Python under Wine. The GitHub workflow runs the same on Windows.
test-windows:
	.ci/wine -m pytest $(TESTS) --tier end-to-end --tier quick

# Renders the reference videos again, after an intended change of the picture.
references: $(READY)
	$(BIN)/scenivid weights fetch faces
	SCENIVID_RENEW_REFERENCES=1 $(BIN)/pytest tests/end_to_end/test_references.py

# Records the kernels that a first run compiles on its spare cores.
kernel-record: $(READY)
	$(BIN)/scenivid weights fetch faces
	$(BIN)/python tests/record_kernels.py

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

# After a change of web/src or of a style's options: generates, formats and checks the sources, and bundles them.
front-end: $(BASE) $(NODE_MODULES)
	$(BIN)/python web/export_options.py
	npm run --prefix web --silent format
	npm run --prefix web --silent check
	npm run --prefix web --silent build:ui

# The browser app, into build/web; `make docs` then places it into the site.
web: $(BASE) $(NODE_MODULES)
	$(BIN)/python web/export_styles.py build/web
	node web/build.mjs build/web

# On a machine with a GPU: `doctor --gpu`, its tests, bench, and the chain for twenty minutes, into out/gpu.
PHOTOS ?= data/open/photos
ANIME ?= data/open/paintings
gpu: $(READY)
	$(BIN)/python train/speed/gpu_report.py --out out/gpu --photos $(PHOTOS) --anime $(ANIME)

$(BASE): pyproject.toml constraints.txt
	$(PYTHON) -m venv $(VENV)
	$(INSTALL) . --no-compile  # a third of the time; what is imported is compiled then
	touch $(BASE)

# TORCH_INDEX selects another build of PyTorch. That for CPUs, https://download.pytorch.org/whl/cpu, saves 4 GB.
$(READY): $(BASE)
ifdef TORCH_INDEX
	curl --fail --silent --location --max-time 5 --output /dev/null $(TORCH_INDEX)/torch/ \
	  && $(PIP) --no-compile --index-url $(TORCH_INDEX) torch torchvision \
	  || echo "PyTorch can't be installed from $(TORCH_INDEX), so pip's own index is used"
endif
	$(INSTALL) ".[$(EXTRAS)]" --no-compile
	touch $(READY)

$(NODE_MODULES): web/package-lock.json
	npm ci --prefix web --silent

clean:
	rm -rf $(VENV) out build *.egg-info
