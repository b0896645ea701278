#!/bin/sh
# Writes this pod's config file, and copies its own key with the private mode that the node requires.
set -eu
pod=$1
umask 077
mkdir -p /etc/failshut/certs
cp "/certs/$pod.pem" "/certs/$pod.key" /certs/ca.pem /etc/failshut/certs/
chmod 600 "/etc/failshut/certs/$pod.key"
sed "s/ORDINAL/${pod##*-}/g" /config/node.yaml >/etc/failshut/node.yaml
if [ ! -e /var/lib/failshut/data/identity ] && [ "$(cat /config/bootstrap)" = true ]; then
	failshut cluster init --config /etc/failshut/node.yaml
fi
