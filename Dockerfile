# The server in a small image: built with Go and a C++ runtime, run as nobody, data in the volume /data.
#
# deploy/release.sh names the base images by digest: --build-arg RUNTIME_IMAGE=debian@sha256:… and BUILD_IMAGE in the same way.
ARG BUILD_IMAGE=golang:1.27-bookworm
ARG RUNTIME_IMAGE=debian:bookworm-slim

FROM ${BUILD_IMAGE} AS build
LABEL raftmetrics.stage=build
WORKDIR /src
COPY . .
# `make image` sets the version. The default is the commit, and the build context has only the part of .git that names it.
ARG VERSION
# Caches are removed in the step that creates them, or the layer would keep them. That only saves space, and can fail
# on fuse-overlayfs.
RUN head=$(sed 's/^ref: //' .git/HEAD 2>/dev/null); \
    commit=$({ cat ".git/$head"; sed -n "s, $head\$,,p" .git/packed-refs; echo "$head"; } 2>/dev/null | head -n 1 | cut -c 1-12); \
    rm -rf .git \
 && GOFLAGS=$(deploy/goflags.sh) && export GOFLAGS \
 && go build -trimpath -buildmode=pie \
    -ldflags "-s -w -extldflags=-Wl,--exclude-libs,ALL,--gc-sections -X github.com/raftmetrics/raftmetrics/bootstrap.tagged=${VERSION:-${commit:-unknown}}" -o /raftmetrics . \
 && deploy/notices.sh >/THIRD_PARTY_NOTICES \
 && { go clean -cache -modcache || echo "a part of the caches stays in the build stage" >&2; }

FROM ${RUNTIME_IMAGE}
RUN useradd --uid 10001 --no-create-home --home-dir /data --shell /usr/sbin/nologin raftmetrics \
 && mkdir --mode 0700 /data && chown raftmetrics:raftmetrics /data
# The slim image has no root certificates, which https webhooks, Alertmanagers and targets need.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /raftmetrics /usr/local/bin/raftmetrics
COPY --from=build /THIRD_PARTY_NOTICES /usr/share/doc/raftmetrics/THIRD_PARTY_NOTICES
USER raftmetrics
ENV DATA_DIR=/data
VOLUME /data
EXPOSE 8080
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=5s --start-period=60s --retries=3 CMD ["raftmetrics", "health"]
ENTRYPOINT ["raftmetrics"]
