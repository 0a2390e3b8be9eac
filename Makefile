# Targets for people. `make demo` and `make test` need only Go, git and make;
# what they build is cached below $NODEFENCE_CACHE (default ~/.cache/nodefence).

GO ?= go

# What is built, as `nodefence version` tells it. The image's build, which sees no
# repository, is given them.
VERSION     ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
COMMIT      ?= $(shell git rev-parse HEAD 2>/dev/null)
COMMIT_DATE ?= $(shell git show --no-patch --format=%cI HEAD 2>/dev/null)

# The image: FLAVOUR is slim or tools (the Dockerfile says what is in them).
IMAGE   ?= nodefence
FLAVOUR ?= slim

# As Kubernetes is built for the tests, so that no package is compiled twice.
ALIKE = env demo test nightly quick promises mutations watchdog compat oldest screenshots soak lint
# The image's build has no such file.
TEST_GOFLAGS := $(shell grep -s "^[-']" test/controlplane/goflags)
# Without those that `make env` has left in the shell: they are not to reach a release.
GIVEN_GOFLAGS := $(filter-out $(TEST_GOFLAGS),$(GOFLAGS))
export GOFLAGS := $(GIVEN_GOFLAGS)
$(ALIKE) bench: export CGO_ENABLED = 0
$(ALIKE): export GOFLAGS = $(TEST_GOFLAGS) $(GIVEN_GOFLAGS)
# What is measured is compiled as a release is.
bench: export GOFLAGS = -trimpath $(GIVEN_GOFLAGS)

.PHONY: help
help: ## Show the targets
	@grep -hE '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 14

.PHONY: env
env: ## Let go in this shell share what make has compiled: eval "$(make -s env)"
	@echo "export CGO_ENABLED=0 GOFLAGS=\"$$GOFLAGS\""

.PHONY: demo
demo: ## Show the main job on a real control plane: five stories with a timeline
	@$(GO) run ./test/demo

.PHONY: test
test: ## Run the tests for each change, with the real control plane and the real peers
	@$(GO) run ./test/runtests

.PHONY: nightly
nightly: ## Run the rest: longer stories and simulations, a browser, QEMU, deeper searches
	@$(GO) run ./test/runtests -nightly

.PHONY: watchdog
watchdog: ## Run the agent on six machines under QEMU, with their watchdogs (about 20 minutes)
	@command -v qemu-system-x86_64 >/dev/null || { echo "make watchdog: NOT RUN: QEMU is missing (Debian: qemu-system-x86)" >&2; exit 1; }
	$(GO) test ./test/watchdog -v -count 1 -timeout 60m

# Not a part of `make test`: it builds a second Kubernetes first.
.PHONY: compat
compat: ## Run the stories, the rights and the installation on the oldest Kubernetes that is tested
	NODEFENCE_TEST_OLDER=1 $(GO) test ./test/e2e -v -timeout 60m -run 'TestStories|TestCrashes|TestFastLane|TestRights|TestStolenTokens|TestRemedies|TestInstall'

# Not a part of `make test` either: it builds a third Kubernetes, with an older Go.
.PHONY: oldest
oldest: ## Run nodefence on the first Kubernetes that has the taint, and see what that does with its feature gate on and off
	NODEFENCE_TEST_OLDEST=1 $(GO) test ./test/e2e -v -timeout 60m -run 'TestTaintGate|TestOnOldest'

BIN ?= bin/nodefence
.PHONY: build
build: ## Build bin/nodefence and bin/nodefence-agent: static, and the same bits for everybody
	CGO_ENABLED=0 $(GO) build -trimpath -buildvcs=false -o $(BIN) \
	  -ldflags "-s -w -X main.version=$(VERSION) -X main.commit=$(COMMIT) -X main.commitDate=$(COMMIT_DATE)" ./cmd/nodefence
	CGO_ENABLED=0 $(GO) build -trimpath -buildvcs=false -o $(BIN)-agent -ldflags "-s -w -X main.version=$(VERSION)" ./cmd/nodefence-agent

.PHONY: image
image: ## Build the image with docker, podman or buildah (FLAVOUR=tools: with fence agents)
	@for engine in docker podman buildah; do \
	  if $$engine version >/dev/null 2>&1; then \
	    set -x; exec $$engine build --target $(FLAVOUR) --tag $(IMAGE):$(VERSION)$(if $(filter-out slim,$(FLAVOUR)),-$(FLAVOUR)) \
	      --build-arg VERSION=$(VERSION) --build-arg COMMIT=$(COMMIT) --build-arg COMMIT_DATE=$(COMMIT_DATE) .; \
	  fi; \
	done; \
	echo "make image: neither docker (with its daemon running) nor podman nor buildah works here: install or start one" >&2; exit 1

.PHONY: quick
quick: ## Run the tests that need neither the control plane nor Debian packages
	$(GO) test -short ./...

.PHONY: promises
promises: ## See that what worked with earlier versions works still
	$(GO) test ./test/promises
	$(GO) test ./test/e2e -run TestVersions -timeout 30m

.PHONY: bench
bench: ## Measure speed and size, against other programs too, and write docs/performance.md
	@$(GO) run ./test/bench

.PHONY: screenshots
screenshots: ## Take pictures of all pages (bin/pictures), and renew those that docs/page.md shows
	cd test/page && $(GO) test -count 1 -timeout 30m -v -run TestPages -pictures ../../bin/pictures
	cp bin/pictures/fleet-desktop.png bin/pictures/case-phone.png docs/images

.PHONY: mutations
mutations: ## Switch off each rule of safety in turn and see tests fail (20 to 40 minutes)
	@$(GO) run ./test/mutations

.PHONY: soak
soak: ## Search more states of the core (STATES=200000 of each setting), then play lives drawn from seeds until one fails or it is stopped (FROM=2000)
	$(GO) test ./test/search -v -timeout 0 -states $(or $(STATES),200000)
	$(GO) test -c -o bin/simulation.test ./test/simulation
	bin/simulation.test -test.run TestSeeds -test.timeout 0 -soak $(or $(FROM),2000)

MODULES ?= . test/deploy test/image test/page cmd/release
.PHONY: lint
lint: ## Run golangci-lint (built from its module the first time)
	for module in $(MODULES); do $(GO) run -C $$module github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0 run ./... || exit; done

.PHONY: sbom bom
sbom: build bom ## List what is linked into bin/nodefence as bin/nodefence.cdx.json (CycloneDX)
bom:
	$(GO) run github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0 bin -json -std \
	  -noserial -notimestamp -version $(VERSION) -output $(or $(BOM),$(BIN).cdx.json) $(BIN)

# Apache-2.0 software may ship all but copyleft that reaches beyond its own files. Built with -trimpath, go-licenses does not
# find Go's own packages, and says nothing.
GO_LICENSES = GOFLAGS="$(filter-out -trimpath,$(GOFLAGS))" $(GO) run github.com/google/go-licenses/v2@v2.0.1 --logtostderr=false --log_file=/dev/null --stderrthreshold=ERROR
LICENSES ?= bin/licenses
.PHONY: licenses license-texts
license-texts:
	@$(GO_LICENSES) check ./cmd/nodefence --disallowed_types=forbidden,restricted,unknown
	@$(GO_LICENSES) save ./cmd/nodefence --save_path=$(LICENSES) --force
	@cp "$$($(GO) env GOROOT)/LICENSE" $(LICENSES)/go.LICENSE
licenses: license-texts ## List the licences of what is linked, and gather their texts in bin/licenses
	@$(GO_LICENSES) report ./cmd/nodefence | awk -F, '{ print $$3 "\t" $$1 }' | sort

# Not by go run, which hides the exit status: 3 says that something was found.
.PHONY: vulncheck
vulncheck: ## Look for known vulnerabilities in what is linked (VULNDB=URL: a mirror of vuln.go.dev)
	@GOBIN=$(CURDIR)/bin $(GO) install golang.org/x/vuln/cmd/govulncheck@v1.10.0
	@bin/govulncheck $(if $(VULNDB),-db $(VULNDB)) ./cmd/nodefence; status=$$?; \
	if [ $$status -ne 0 ] && [ $$status -ne 3 ]; then \
	  echo "make vulncheck: NOTHING WAS CHECKED, for the reason above" >&2; \
	fi; exit $$status

# Nothing of it depends on the machine, so that anybody can build the same and compare the checksums.
.PHONY: release
release: ## Build all files of a release in dist: programs, image, chart, manifests, plugin, checksums (VERSION=v1.2.3)
	@$(GO) run -C cmd/release . -version "$(VERSION)" -commit "$(COMMIT)" -commit-date "$(COMMIT_DATE)" -out "$(or $(DIST),$(CURDIR)/dist)"

# Not a part of `make test`: it builds the program four times, for another architecture, too.
.PHONY: test-release
test-release: ## Build a release twice, from two places, and look at each of its parts
	$(GO) test -C cmd/release -timeout 60m .

CHANGELOG ?= CHANGELOG.md
.PHONY: release-notes
release-notes: ## Print what CHANGELOG.md says of a release (VERSION=v1.2.3)
	@awk -v title='## [$(VERSION:v%=%)]' ' \
	  /^## / { on = index($$0, title) == 1; found = found || on; next } \
	  /^\[.*\]: / { next } \
	  on && (NF || text) { text = text $$0 "\n" } \
	  END { if (!found) exit 1; sub(/\n+$$/, "", text); print text }' $(CHANGELOG) || \
	  { echo "make release-notes: $(CHANGELOG) has no section for $(VERSION)" >&2; exit 1; }

.PHONY: generate
generate: ## Generate the CRD and the deep copies from the types
	$(GO) run sigs.k8s.io/controller-tools/cmd/controller-gen@v0.23.0 object paths=./config/v1alpha1
	$(GO) run sigs.k8s.io/controller-tools/cmd/controller-gen@v0.23.0 crd paths=./config/v1alpha1 output:crd:dir=config/crd

.PHONY: clean
clean: ## Remove what was built in the tree (the cache stays)
	rm -rf bin dist
