/* The features of the console. To build it without one, delete its line and its folder. */
#include "console/client/config/client_config.h"
#include "console/core/feature.h"
#include "console/core/snapshot/facts.h"

#define FEATURES(X)                                                                                \
    X(overview)                                                                                    \
    X(topics)                                                                                      \
    X(traffic)                                                                                     \
    X(groups)                                                                                      \
    X(past)                                                                                        \
    X(brokers)                                                                                     \
    X(partitions)                                                                                  \
    X(clients)                                                                                     \
    X(settings)                                                                                    \
    X(changes)                                                                                     \
    X(notes)                                                                                       \
    X(security)                                                                                    \
    X(records)                                                                                     \
    X(schemas)                                                                                     \
    X(connect)                                                                                     \
    X(transactions)                                                                                \
    X(backups)                                                                                     \
    X(mirror)                                                                                      \
    X(healing)                                                                                     \
    X(quorum)                                                                                      \
    X(set_aside)                                                                                   \
    X(what_if)                                                                                     \
    X(restart)                                                                                     \
    X(provision)                                                                                   \
    X(manifest)                                                                                    \
    X(migration)                                                                                   \
    X(bundle)                                                                                      \
    X(vocabulary)                                                                                  \
    /* The end of the list. */

#define DECLARE(name) extern const struct feature feature_##name;
FEATURES(DECLARE)

#define ADDRESS(name) &feature_##name,
static const struct feature *const features[] = {FEATURES(ADDRESS) nullptr};

/* The tests' programs have their own main(), and get the same features. */
[[gnu::constructor]] static void install_features()
{
    feature_install(features);
    facts_install();
    FEATURES_EACH(settings, settings) {
        client_config_add(settings);
    }
}
