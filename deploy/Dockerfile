# The images of `make dist`, for those who build with Docker. In the root of the repository:
#   docker build -f deploy/Dockerfile --build-arg VERSION=v1.2.3 -t quord .
# With --target redis, it builds the one that behaves like the image of Redis.
FROM --platform=$BUILDPLATFORM golang:1.27 AS build
ARG TARGETARCH VERSION
WORKDIR /source
COPY go.mod go.sum ./
RUN go mod download
COPY cmd cmd
COPY internal internal
RUN CGO_ENABLED=0 GOARCH=$TARGETARCH go build -trimpath -pgo "$([ "$TARGETARCH" = amd64 ] && echo cmd/quord/amd64.pgo || echo off)" \
    -ldflags "-s -w -X main.release=$VERSION" -o /image/usr/local/bin/quord ./cmd/quord
RUN install -d -m 1777 /image/tmp && install -d -m 700 -o 65532 -g 65532 /image/data && \
    install -D -m 644 /etc/ssl/certs/ca-certificates.crt /image/etc/ssl/certs/ca-certificates.crt
RUN for name in redis-server redis-cli valkey-server valkey-cli; do ln -s quord /image/usr/local/bin/$name; done

FROM build AS shell
ARG TARGETARCH
COPY tools/busybox.sh /tools/
COPY deploy/redis-image /redis-image
RUN /tools/busybox.sh /busybox $TARGETARCH && cd /image && mkdir bin && ln -s ../bin usr/bin && \
    cp /busybox/$TARGETARCH/busybox bin && cp /busybox/$TARGETARCH/LICENSE LICENSE.busybox && \
    (set -f && for tool in $(cat /redis-image/tools); do ln -s busybox bin/$tool; done) && \
    cp /redis-image/passwd /redis-image/group etc && cp /redis-image/docker-entrypoint.sh usr/local/bin && \
    chown 999:999 data && chmod 777 data

FROM scratch AS redis
COPY --from=shell /image /
USER 0:0
ENV PATH=/usr/local/bin:/bin QUORD_DIR=/data QUORD_ADDR=0.0.0.0:6379 QUORD_PROTECTED_MODE=no
EXPOSE 6379
VOLUME /data
WORKDIR /data
ENTRYPOINT ["/usr/local/bin/docker-entrypoint.sh"]
CMD ["redis-server"]

FROM scratch
COPY --from=build /image /
USER 65532:65532
ENV PATH=/usr/local/bin QUORD_DIR=/data QUORD_ADDR=0.0.0.0:6379 QUORD_SENTINEL_ADDR=0.0.0.0:26379
EXPOSE 6379 7379 8379 16379 26379 27379
VOLUME /data
ENTRYPOINT ["/usr/local/bin/quord"]
CMD ["serve"]
