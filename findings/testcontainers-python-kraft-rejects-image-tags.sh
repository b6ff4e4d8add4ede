#!/bin/bash
# In testcontainers 4.15.0 for Python, KafkaContainer.with_kraft() parses whatever follows the last colon of the image's name as a version.
# It therefore rejects the tag "latest", and a supported version that is pinned by its digest. Output seen:
#   7.6.0: accepted
#   latest: ValueError
#   7.6.0@sha256: ValueError
# Needs pip, but no container engine. Fails if the output changes.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
python3 -m pip install --quiet --no-compile --target . testcontainers==4.15.0 >&2
python3 - <<'EOF' | tee output
from testcontainers.community.kafka import KafkaContainer

for tag in '7.6.0', 'latest', '7.6.0@sha256:' + 'ab' * 32:
    # With a given API version, the client does not contact the engine.
    container = KafkaContainer('confluentinc/cp-kafka:' + tag, docker_client_kw={'version': '1.44'})
    try:
        container.with_kraft()
        result = 'accepted'
    except ValueError:
        result = 'ValueError'
    print('%s: %s' % (tag.split(':')[0], result))
EOF
printf '%s\n' '7.6.0: accepted' 'latest: ValueError' '7.6.0@sha256: ValueError' | diff - output
