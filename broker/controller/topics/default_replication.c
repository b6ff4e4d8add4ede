#include "broker/controller/topics/default_replication.h"

#include "broker/controller/brokers/cordons.h"
#include "broker/controller/security/policies.h"
#include "broker/metadata/min_isr.h"
#include "common/wire/messages/create_topics.h"

/* Returns the cluster-wide min.insync.replicas, or 0 if there is none. */
static long read_cluster_min_isr(const struct image *image)
{
    const char *value = image_config_value(image, IMAGE_RESOURCE_BROKER, "", MIN_ISR_CONFIG);
    return value != NULL ? strtol(value, NULL, 10) : 0;
}

/* If the nodes' files have different values of min.insync.replicas, the highest applies. As in
 * Kafka, a value above 1 that is in the files at the cluster's first start becomes the cluster-wide
 * one, which only a config change alters afterwards. */
struct replication_choices default_replication_find_choices(struct controller *controller)
{
    const struct configured_replication *own = &controller->config.configured;
    struct replication_choices choices = {
        .configured = *own,
        .has_cluster_min_isr = replication_defaults_is_cluster_min_isr_chosen(controller->image)};
    int32_t unfenced_count = 0;
    int32_t heard_count = 0;
    FOR_EACH_BROKER(broker, controller->image) {
        const struct session *session = session_of(controller, broker->id);
        if (session != NULL) {
            configured_replication_merge(&choices.configured, &session->configured);
        }
        unfenced_count += !broker->fenced;
        heard_count += !broker->fenced && session_if_heard(controller, broker->id) != NULL;
    }
    choices.is_complete = unfenced_count > 0 && heard_count == unfenced_count;
    /* As in Kafka, the controller's own default.replication.factor decides (KIP-464). */
    if (own->factors[CONFIGURED_DEFAULT_FACTOR] > 0) {
        choices.configured.factors[CONFIGURED_DEFAULT_FACTOR] =
            own->factors[CONFIGURED_DEFAULT_FACTOR];
    }
    /* A broker of 0.13.0 reports only the value in effect, which is its own in this case. */
    if (read_cluster_min_isr(controller->image) == 0) {
        choices.configured.min_isr = MAX(choices.configured.min_isr, controller->brokers_min_isr);
    }
    return choices;
}

/* Returns 0 if the topic's setting is not set. */
static int32_t find_configured_factor(const struct replication_choices *choices, const char *topic)
{
    int index = broker_topic_index_of(topic);
    return choices->configured.factors[index >= 0 ? index : CONFIGURED_DEFAULT_FACTOR];
}

/* Returns the highest factor up to `limit` that the topic's policies allow, or 0 if none is. */
static int32_t find_allowed_factor(const struct controller *controller, const char *topic,
                                   int32_t limit)
{
    int32_t factor = MIN(limit, STORED_MOVE_REPLICAS_MAX);
    while (factor > 0 && !policies_allow_number(controller, topic, "replication.factor", factor)) {
        factor--;
    }
    return factor;
}

/* This is the factor to which a topic grows if it got fewer replicas for lack of brokers, at its
 * creation or in a restore. A topic that an operator has reassigned to fewer replicas does not
 * grow. */
int32_t default_replication_find_factor(const struct controller *controller,
                                        const struct replication_choices *choices,
                                        const char *topic)
{
    int32_t configured = find_configured_factor(choices, topic);
    int32_t limit = configured > 0 ? configured : DEFAULT_REPLICATION_FACTOR;
    return MAX(find_allowed_factor(controller, topic, limit), 1);
}

int32_t default_replication_find_min_isr(const struct controller *controller,
                                         const struct replication_choices *choices,
                                         const char *topic, bool is_replicated)
{
    if (choices->has_cluster_min_isr) {
        return 0;
    }
    int32_t min_isr = is_replicated ? DEFAULT_MIN_ISR : 0;
    if (choices->configured.min_isr > 0) {
        /* The static setting applies by itself, unless the controller's cluster-wide 1 hides it. */
        bool is_hidden =
            choices->configured.min_isr > 1 && read_cluster_min_isr(controller->image) > 0;
        min_isr = is_hidden ? choices->configured.min_isr : 0;
    }
    return min_isr > 0 && policies_allow_number(controller, topic, MIN_ISR_CONFIG, min_isr)
               ? min_isr
               : 0;
}

/* Sets the factor unless it was chosen. Returns the factor for the topic's row. */
static int32_t apply_factor(const struct controller *controller,
                            const struct replication_choices *choices, const char *name,
                            struct create_topics_request_topic *topic)
{
    if (topic->assignments.count > 0) {
        return 0;
    }
    int32_t wanted = default_replication_find_factor(controller, choices, name);
    int32_t configured = find_configured_factor(choices, name);
    bool is_internal = broker_topic_index_of(name) >= 0;
    if (topic->replication_factor == -1 && configured > 0) {
        topic->replication_factor = (int16_t)configured;
    } else if (topic->replication_factor == -1 || topic->has_default_factor) {
        int32_t asked = topic->replication_factor == -1 ? DEFAULT_REPLICATION_FACTOR
                                                        : topic->replication_factor;
        int32_t limit = MIN(asked, MAX(cordons_count_usable_brokers(controller->image), 1));
        int32_t allowed = find_allowed_factor(controller, name, limit);
        topic->replication_factor = (int16_t)(allowed > 0 ? allowed : limit);
        return is_internal || topic->replication_factor < DEFAULT_REPLICATION_FACTOR ? wanted : 0;
    }
    /* An internal topic keeps following its setting. */
    return is_internal && topic->replication_factor == wanted ? wanted : 0;
}

/* Adds the minimum unless it was chosen. Returns the minimum for the topic's row. */
static int32_t apply_min_isr(const struct controller *controller,
                             const struct replication_choices *choices, const char *name,
                             struct create_topics_request_topic *topic, struct arena *arena)
{
    int32_t factor = topic->assignments.count > 0 ? topic->assignments.items[0].broker_ids.count
                                                  : topic->replication_factor;
    bool is_replicated = factor >= DEFAULT_REPLICATION_FACTOR;
    /* The minimum of 2 in the configs of an internal topic is meant for three replicas. With two,
     * every restart would stop all transactions. */
    bool drops_own = topic->has_default_factor && topic->has_default_min_isr && !is_replicated;
    typeof(topic->configs) configs = {0};
    ITEMS_RESERVE(arena, configs, MAX(topic->configs.count, 0) + 1);
    FOR_EACH_ITEM(config, topic->configs) {
        if (!wire_str_is(config->name, MIN_ISR_CONFIG)) {
            configs.items[configs.count++] = *config;
        } else if (!drops_own) {
            return 0;
        }
    }
    int32_t min_isr = default_replication_find_min_isr(controller, choices, name, is_replicated);
    if (min_isr > 0) {
        configs.items[configs.count].name = wire_str(MIN_ISR_CONFIG);
        configs.items[configs.count++].value = wire_str(arena_printf(arena, "%" PRId32, min_isr));
    }
    topic->configs = configs;
    return min_isr;
}

struct replication_defaults default_replication_apply(struct controller *controller,
                                                      const char *name,
                                                      struct create_topics_request_topic *topic,
                                                      struct arena *arena)
{
    struct replication_choices choices = default_replication_find_choices(controller);
    struct replication_defaults defaults = {.replication_factor =
                                                apply_factor(controller, &choices, name, topic)};
    defaults.min_isr = apply_min_isr(controller, &choices, name, topic, arena);
    return defaults;
}

void default_replication_add_row(struct controller *controller, const char *name,
                                 const struct uuid *id, struct replication_defaults defaults,
                                 struct record_list *records)
{
    /* An internal topic without a row would count as one that an earlier release has created. Any
     * topic needs one to get its default when an operator takes a cluster-wide minimum back. */
    if (defaults.replication_factor > 0 || broker_topic_index_of(name) >= 0 ||
        !replication_defaults_is_cluster_min_isr_chosen(controller->image) ||
        stored_table_has(controller->image, STORED_CLUSTER, STORED_KEY_MIN_ISR_CHOSEN)) {
        (void)replication_defaults_put(controller->image, id, defaults, records);
    }
}

static bool has_default_factor(const struct image_topic *topic)
{
    return ARRAY_ALL(partition, topic->partitions, topic->partition_count,
                     *partition != NULL &&
                         min_isr_controller_cap(*partition) >= DEFAULT_REPLICATION_FACTOR);
}

const char *default_replication_on_topic_min_isr(struct controller *controller, const char *name,
                                                 const char *value, struct arena *arena,
                                                 struct record_list *records)
{
    const struct image_topic *topic = image_topic_by_name(controller->image, name);
    struct replication_defaults defaults;
    if (topic == NULL || !replication_defaults_find(controller->image, topic, &defaults)) {
        return value;
    }
    if (value != NULL) {
        defaults.min_isr = 0;
    } else if (image_config_value(controller->image, IMAGE_RESOURCE_TOPIC, name, MIN_ISR_CONFIG) !=
                   NULL &&
               defaults.min_isr == 0) {
        struct replication_choices choices = default_replication_find_choices(controller);
        defaults.min_isr =
            default_replication_find_min_isr(controller, &choices, name, has_default_factor(topic));
    }
    (void)replication_defaults_put(controller->image, &topic->id, defaults, records);
    return defaults.min_isr > 0 ? arena_printf(arena, "%" PRId32, defaults.min_isr) : value;
}

void default_replication_on_cluster_min_isr(const struct controller *controller, bool is_set,
                                            struct record_list *records)
{
    bool was_set = stored_table_has(controller->image, STORED_CLUSTER, STORED_KEY_MIN_ISR_CHOSEN);
    if (is_set && !was_set) {
        stored_table_put_number(records, STORED_CLUSTER, STORED_KEY_MIN_ISR_CHOSEN, 0);
    } else if (!is_set && was_set) {
        stored_table_delete(records, STORED_CLUSTER, STORED_KEY_MIN_ISR_CHOSEN);
    }
}

void default_replication_on_factor(struct controller *controller, const struct image_topic *topic,
                                   int32_t factor, struct record_list *records)
{
    struct replication_defaults defaults;
    bool has_row = replication_defaults_find(controller->image, topic, &defaults);
    if (has_row ? defaults.replication_factor == 0 : broker_topic_index_of(topic->name) < 0) {
        return;
    }
    /* An operator who gives one partition its default early does not hold back the others. */
    struct replication_choices choices = default_replication_find_choices(controller);
    if (factor < default_replication_find_factor(controller, &choices, topic->name)) {
        defaults.replication_factor = 0;
        (void)replication_defaults_put(controller->image, &topic->id, defaults, records);
    }
}
