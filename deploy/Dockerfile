# From the top folder: docker build -t muster -f deploy/Dockerfile .
# BASE may be an image that has the packages already: then no step reaches for a network.
ARG BASE=debian:12-slim

FROM $BASE AS build
WORKDIR /src
COPY tools/dev tools/packages.txt tools/get-incus-client tools/
COPY tools/development tools/development
RUN tools/dev setup && tools/get-incus-client /usr/local/bin
COPY . .
RUN tools/dev build release --target musterd muster muster-scriptlet
# What the programs link, and what they start.
RUN mkdir -p /made/bin /made/share && cp build/release/bin/muster* /usr/local/bin/incus deploy/*.sh /made/bin/ && \
    tools/make-image /made/share/tiny.tar.gz && \
    { ldd /made/bin/musterd /made/bin/muster-box /made/bin/muster | awk '$3 ~ "^/" { sub(".*/lib/", "*/lib/", $3); print $3 }' | sort -u | xargs dpkg -S | \
      cut -d: -f1; printf '%s\n' lxc uidmap iproute2 netbase nftables dnsmasq-base dnsmasq-utils btrfs-progs xz-utils squashfs-tools-ng rsync openssl; } | sort -u >/made/packages

FROM $BASE
COPY --from=build /made/packages /tmp/
RUN apt-get update -q; DEBIAN_FRONTEND=noninteractive xargs -a /tmp/packages apt-get install -yq --no-install-recommends && \
    rm -rf /var/lib/apt/lists/* && \
    printf 'root:1000000:1000000000\n' | tee /etc/subuid >/etc/subgid && \
    mkdir -p /root/.config/incus && touch /root/.config/incus/config.yml
COPY --from=build /made/bin/ /usr/local/bin/
COPY --from=build /made/share/ /usr/share/muster/
ENV INCUS_DIR=/var/lib/muster
ENTRYPOINT ["enter.sh"]
