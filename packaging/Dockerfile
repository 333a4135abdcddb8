# docker build -f packaging/Dockerfile -t lockstep .
# docker run --rm lockstep run
FROM golang:1.27.5-bookworm AS build
COPY . /src
RUN cd /src && go build -trimpath -ldflags="-s -w" -o /cluster ./cmd/cluster && packaging/notices.sh /cluster >/THIRD-PARTY-NOTICES

FROM debian:bookworm-slim
COPY --from=build /cluster /usr/bin/cluster
COPY --from=build /src/LICENSE /usr/share/doc/lockstep/copyright
COPY --from=build /THIRD-PARTY-NOTICES /usr/share/doc/lockstep/
RUN install -d -o 65534 -g 65534 /data
USER 65534:65534
WORKDIR /data
VOLUME /data
ENTRYPOINT ["/usr/bin/cluster"]
