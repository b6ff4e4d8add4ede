/* Known limits:
 * - A cluster-wide min.insync.replicas of 1 that an operator set under Apache Kafka or 0.13.0
 *   looks like the one that the controller stores by itself, so new topics get 2.
 * - Brokers that run Apache Kafka or 0.13.0 do not report their static replication settings, and
 *   a new controller does not know those of a stopped broker. */
#include "broker/controller/topics/configured_replication.h"

#include "broker/metadata/replication_defaults.h"
#include "common/base/config.h"
#include "common/wire/messages/broker_heartbeat.h"

const char *configured_replication_factor_setting(int index)
{
    return index == CONFIGURED_DEFAULT_FACTOR ? "default.replication.factor"
                                              : broker_topic_at(index)->replication_factor_setting;
}

static int32_t read_static_value(const struct settings *values, const char *name)
{
    struct setting_info info;
    return settings_is_set(values, name) && settings_info_of(values, name, &info)
               ? (int32_t)strtol(info.text, NULL, 10)
               : 0;
}

struct configured_replication configured_replication_of(const struct settings *values)
{
    struct configured_replication configured = {.min_isr =
                                                    read_static_value(values, MIN_ISR_CONFIG)};
    for (int i = 0; i < CONFIGURED_FACTOR_COUNT; i++) {
        configured.factors[i] = read_static_value(values, configured_replication_factor_setting(i));
    }
    return configured;
}

void configured_replication_report(struct configured_replication *configured,
                                   struct broker_heartbeat_request *request)
{
    request->configured_min_isr = configured->min_isr;
    request->configured_factors.items = configured->factors;
    request->configured_factors.count = CONFIGURED_FACTOR_COUNT;
}

struct configured_replication
configured_replication_read(const struct broker_heartbeat_request *request)
{
    struct configured_replication configured = {.min_isr = MAX(request->configured_min_isr, 0)};
    for (int i = 0; i < MIN(request->configured_factors.count, CONFIGURED_FACTOR_COUNT); i++) {
        int32_t factor = request->configured_factors.items[i];
        configured.factors[i] = factor > 0 && factor <= INT16_MAX ? factor : 0;
    }
    return configured;
}

void configured_replication_merge(struct configured_replication *all,
                                  const struct configured_replication *node)
{
    all->min_isr = MAX(all->min_isr, node->min_isr);
    for (int i = 0; i < CONFIGURED_FACTOR_COUNT; i++) {
        all->factors[i] = MAX(all->factors[i], node->factors[i]);
    }
}
