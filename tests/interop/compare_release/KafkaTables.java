// Prints Kafka's feature levels, APIs and error codes in the format of tests/support/print_tables.c, without what is unstable.
import org.apache.kafka.common.message.ApiMessageType.ListenerType;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.server.common.Feature;
import org.apache.kafka.server.common.FeatureVersion;
import org.apache.kafka.server.common.MetadataVersion;

public class KafkaTables {
    public static void main(String[] args) {
        for (MetadataVersion version : MetadataVersion.VERSIONS) {
            if (!version.isProduction()) continue;
            System.out.printf("level\tmetadata.version=%d\tname=%s\tchanges-records=%b%n",
                version.featureLevel(), version.version(), version.didMetadataChange());
        }
        for (Feature feature : Feature.PRODUCTION_FEATURES) {
            for (FeatureVersion level : feature.featureVersions()) {
                if (level.featureLevel() == 0 || level.featureLevel() > feature.latestProduction()) continue;
                System.out.printf("level\t%s=%d\tdefault-from=%s", feature.featureName(), level.featureLevel(),
                    level.bootstrapMetadataVersion().version());
                level.dependencies().forEach((name, needed) -> System.out.printf("\tneeds-%s=%d", name, needed));
                System.out.println();
            }
        }
        for (ApiKeys api : ApiKeys.values()) {
            // The listener matters only to Produce, of which brokers advertise versions that they refuse (KAFKA-18659).
            api.toApiVersionForApiResponse(false, ListenerType.BROKER).ifPresent(range -> System.out.printf(
                "api\t%s\tkey=%d\tadvertised=%d-%d\tlowest-accepted=%d\ton-brokers=%b\ton-controllers=%b%n",
                api.name, api.id, range.minVersion(), range.maxVersion(), api.oldestVersion(),
                api.inScope(ListenerType.BROKER), api.inScope(ListenerType.CONTROLLER)));
        }
        for (Errors error : Errors.values()) System.out.printf("error\t%s\tcode=%d%n", error.name(), error.code());
    }
}
