#!/usr/bin/env bash
# Apache Kafka 4.4.0: with delegation.token.expiry.time.ms at the largest value that it accepts, which leaves only the maximum
# lifetime in effect, a new token is valid for seven days. Renewing it with the default period succeeds, but the sum
# overflows, and the token's expiry becomes a negative time. The token is then expired. Creation adds the same two
# numbers without overflow.
#
# Output seen:
#   created: valid for 7 days; renewed: error 0, expiry is negative
#
# Needs Java 17 and Maven. Fails if the output changes.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
for artifact in org.apache.kafka:kafka-{clients,metadata,server-common}:4.4.0 org.slf4j:slf4j-{api,nop}:1.7.36; do
    mvn -q -B dependency:copy -Dartifact="$artifact" -DoutputDirectory=jars
done
cat >Renewal.java <<'END'
package org.apache.kafka.controller;

import java.util.*;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.token.delegation.*;
import org.apache.kafka.common.security.token.delegation.internals.DelegationTokenCache;
import org.apache.kafka.server.common.MetadataVersion;

public class Renewal {
    public static void main(String[] args) {
        var cache = new DelegationTokenCache(Set.of());
        var manager = new DelegationTokenControlManager.Builder().setTokenCache(cache).setDelegationTokenSecretKey("key")
            .setDelegationTokenMaxLifeMs(604800000).setDelegationTokenExpiryTimeMs(Long.MAX_VALUE).build();
        var ann = new KafkaPrincipal("User", "ann");
        var context = new ControllerRequestContext(new RequestHeaderData(), ann, OptionalLong.empty());
        var version = MetadataVersion.latestProduction();
        var token = manager.createDelegationToken(context, new CreateDelegationTokenRequestData(), version).response();
        var info = new TokenInformation(token.tokenId(), ann, List.of(), token.issueTimestampMs(), token.maxTimestampMs(), token.expiryTimestampMs());
        cache.updateCache(new DelegationToken(info, token.hmac()), Map.of());
        var request = new RenewDelegationTokenRequestData().setHmac(token.hmac()).setRenewPeriodMs(-1);
        var renewed = manager.renewDelegationToken(context, request, version).response();
        System.out.println("created: valid for " + (token.expiryTimestampMs() - token.issueTimestampMs()) / 86400000 + " days; renewed: error "
            + renewed.errorCode() + ", expiry is " + (renewed.expiryTimestampMs() < 0 ? "negative" : "positive"));
    }
}
END
javac -cp 'jars/*' -d classes Renewal.java
output=$(java -cp 'classes:jars/*' org.apache.kafka.controller.Renewal)
echo "$output"
[ "$output" = 'created: valid for 7 days; renewed: error 0, expiry is negative' ]
