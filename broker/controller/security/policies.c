#include "broker/controller/security/policies.h"

#include "broker/metadata/stored_tables.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/stored_values.h"

enum { VIOLATORS_LISTED_MAX = 20, SCANNED_PARTITIONS_PER_ITEM = 64, RULE_KEY_BYTES = 512 };

static const struct stored_row *find_rule(const struct image *image, const char *prefix,
                                          size_t size, const char *name)
{
    char key[RULE_KEY_BYTES];
    snprintf(key, sizeof key, "%.*s %s", (int)size, prefix, name);
    const struct stored_row *row = stored_table_find(image, STORED_POLICIES, key);
    return row != NULL && row->status == STORED_READABLE ? row : NULL;
}

/* Returns true if the first `size` bytes of `prefix` are an exception with a rule of that name. */
static bool replaces_shorter(const struct image *image, const char *prefix, size_t size,
                             const char *name)
{
    return !starts_with(name, "total.") && find_rule(image, prefix, size, name) != NULL &&
           find_rule(image, prefix, size, POLICY_EXCEPTION_NAME) != NULL;
}

/* Returns true if an exception with a longer prefix replaces the rule for this topic. */
static bool is_replaced(const struct image *image, const struct policy_rule *rule,
                        const char *topic)
{
    for (size_t size = strlen(topic); size > strlen(rule->prefix); size--) {
        if (replaces_shorter(image, topic, size, rule->name)) {
            return true;
        }
    }
    return false;
}

/* Returns false if `row` is NULL or unreadable. */
static bool read_rule(const struct stored_row *row, struct arena *arena, struct policy_rule *rule)
{
    struct stored_text value;
    if (!stored_row_read(row, arena, &value)) {
        return false;
    }
    char *name = arena_strdup(arena, row->key);
    const char *prefix = strsep(&name, " ");
    *rule = (struct policy_rule){prefix, name, .value = wire_str_dup(arena, value.text)};
    return true;
}

/* Compares a stored rule with those of shorter prefixes. Invalid rules are not enforced. */
static bool agrees_with_shorter(const struct image *image, const struct broker_settings *settings,
                                const struct stored_row *row, struct err_text *text)
{
    LOCAL_ARENA(arena);
    struct policy_rule rule;
    struct policy_rule outer;
    /* Only a rule for names needs policy_rule_free(). */
    if (!read_rule(row, &arena, &rule) || strcmp(rule.name, "name") == 0 ||
        !policy_rule_parse(&rule, settings, &arena, text)) {
        return true;
    }
    for (size_t size = strlen(rule.prefix);
         size > 0 && !replaces_shorter(image, rule.prefix, size, rule.name); size--) {
        if (read_rule(find_rule(image, rule.prefix, size - 1, rule.name), &arena, &outer) &&
            policy_rule_parse(&outer, settings, &arena, text) &&
            policy_rule_contradicts(&rule, &outer)) {
            return ERR_FAIL(text, false,
                            "%s=%s of the policy %s* contradicts the policy %s*, which requires it "
                            "to be %s; change one of them, or give %s* the rule exception=true",
                            rule.name, rule.value, rule.prefix, outer.prefix, outer.allowed,
                            rule.prefix);
        }
    }
    return true;
}

/* A rule that contradicts a shorter prefix is refused unless it is an exception, which never
 * replaces a total. Overlapping ranges are no contradiction, and patterns are not compared. */
bool policies_agree(const struct image *image, const struct broker_settings *settings,
                    const char *prefix, const char *name, struct err_text *text)
{
    FOR_EACH_ROW(row, image, STORED_POLICIES, prefix) {
        if (!starts_with(row->key, prefix)) {
            break;
        }
        if ((strcmp(name, POLICY_EXCEPTION_NAME) == 0 ||
             strcmp(name, strchr(row->key, ' ') + 1) == 0) &&
            !agrees_with_shorter(image, settings, row, text)) {
            return false;
        }
    }
    return true;
}

/* The default replication adapts to the rules: if one requires it, a topic gets fewer than three
 * replicas, or no higher minimum ISR. */
bool policies_allow_number(const struct controller *controller, const char *topic, const char *name,
                           int64_t number)
{
    const struct image *image = controller->image;
    if (stored_table_count(image, STORED_POLICIES) == 0 || policy_topic_is_exempt(topic)) {
        return true;
    }
    LOCAL_ARENA(arena);
    for (size_t size = strlen(topic);; size--) {
        struct policy_rule rule;
        struct err_text text;
        if (read_rule(find_rule(image, topic, size, name), &arena, &rule) &&
            policy_rule_parse(&rule, controller->config.settings, &arena, &text) &&
            !policy_rule_allows_number(&rule, number)) {
            return false;
        }
        if (size == 0 || replaces_shorter(image, topic, size, name)) {
            return true;
        }
    }
}

static void preview_topic(const struct image *image, const struct policy_rule *rule,
                          const struct policy_scan *scan, int64_t *items_left,
                          const struct image_topic *stored, struct policy_topic *topic)
{
    LOCAL_ARENA(scratch);
    struct alter_policies_response_preview *preview = scan->preview;
    struct arena *arena = scan->arena;
    for (int32_t i = 0; policy_rule_needs_factors(rule) && i < stored->partition_count; i++) {
        const struct image_partition *partition = stored->partitions[i];
        if (partition != NULL) {
            policy_topic_add_factor(topic, partition->replicas.count - partition->removing.count);
        }
        *items_left -= i % SCANNED_PARTITIONS_PER_ITEM == 0;
    }
    const char *value =
        policy_rule_violation(rule, image, &(struct policy_topic){0}, topic, &scratch);
    if (value != NULL && !is_replaced(image, rule, topic->name) &&
        preview->violator_count++ < VIOLATORS_LISTED_MAX) {
        if (preview->violators.count == 0) {
            ITEMS_RESERVE(arena, preview->violators, VIOLATORS_LISTED_MAX);
        }
        preview->violators.items[preview->violators.count++] =
            (struct alter_policies_response_violator){wire_str(arena_strdup(arena, topic->name)),
                                                      wire_str(arena_strdup(arena, value))};
    }
}

bool policies_scan(const struct image *image, struct policy_rule *rule, struct policy_scan *scan,
                   int64_t *items_left)
{
    const char *next = "";
    FOR_EACH_TOPIC_FROM(stored, image, scan->next[0] != '\0' ? scan->next : rule->prefix) {
        if (!starts_with(stored->name, rule->prefix)) {
            break;
        }
        if ((*items_left)-- <= 0) {
            next = stored->name;
            break;
        }
        if (policy_topic_is_exempt(stored->name)) {
            continue;
        }
        struct policy_topic topic = policy_topic_of(image, stored);
        for (int32_t i = 0; topic.configs != NULL && i < topic.configs->count; i++) {
            *items_left -= image_slice_items(strlen(topic.configs->items[i].value)) - 1;
        }
        policy_amount amount = policy_rule_amount(rule, &topic);
        rule->used += MAX(amount, 0);
        if (scan->preview != NULL) {
            preview_topic(image, rule, scan, items_left, stored, &topic);
        }
    }
    snprintf(scan->next, sizeof scan->next, "%s", next);
    return next[0] == '\0';
}

void policies_reset(struct controller *controller)
{
    struct policies *all = controller->policies;
    if (all != NULL) {
        FOR_EACH_MUTABLE(rule, all->items, all->count) {
            policy_rule_free(rule);
        }
        arena_free(&all->arena);
        mem_free(all);
        controller->policies = NULL;
    }
}

void policies_begin_request(struct controller *controller)
{
    const struct broker_settings *settings = controller->config.settings;
    struct policies *all = controller->policies;
    if (all != NULL && all->count > 0) {
        const char *bytes = topic_setting_default(settings, "retention.bytes");
        if (ARRAY_ANY(rule, all->items, all->count,
                      rule->subject == POLICY_TOTAL_BYTES &&
                          !str_equal(rule->default_bytes, bytes))) {
            policies_reset(controller);
            all = NULL;
        }
    }
    if (all == NULL) {
        all = controller->policies = mem_zalloc(sizeof *all);
        ITEMS_RESERVE(&all->arena, *all, stored_table_count(controller->image, STORED_POLICIES));
        /* A space sorts before all characters of topic names, so the rows are in the order of
         * prefixes. */
        FOR_EACH_ROW(row, controller->image, STORED_POLICIES, "") {
            all->count += read_rule(row, &all->arena, &all->items[all->count]);
        }
        FOR_EACH_UNREADABLE_ROW(row, controller->image, STORED_POLICIES) {
            all->warning = arena_printf(&all->arena,
                                        "the stored rule \"%.200s\" is unreadable, and is ignored; "
                                        "set it again or delete it",
                                        row->key);
        }
    }
    FOR_EACH_MUTABLE(rule, all->items, all->count) {
        rule->planned = rule->used;
    }
}

bool policies_load(struct controller *controller, int64_t *items_left)
{
    struct policies *all = controller->policies;
    while (all->loaded_count<all->count && * items_left> 0) {
        struct policy_rule *rule = &all->items[all->loaded_count];
        struct err_text text;
        if (rule->def == NULL &&
            !policy_rule_parse(rule, controller->config.settings, &all->arena, &text)) {
            /* A later release may have stored the rule. */
            *rule = (struct policy_rule){rule->prefix, rule->name, .value = rule->value};
            all->warning = arena_printf(&all->arena, "a rule of the policy %.249s* is ignored: %s",
                                        rule->prefix, text.text);
            env_warn(controller->env, "controller: %s", all->warning);
        }
        all->loaded_count += rule->subject < POLICY_TOTAL_TOPICS ||
                             policies_scan(controller->image, rule, &all->scan, items_left);
        rule->planned = rule->used;
        *items_left -= POLICY_PARSE_ITEMS;
    }
    return all->loaded_count == all->count;
}

void policies_end_request(struct controller *controller)
{
    FOR_EACH_MUTABLE(rule, controller->policies->items, controller->policies->count) {
        ASSERT(rule->planned >= 0);
        rule->used = rule->planned;
    }
}

/* Iterates over the rules of a topic, from its longest prefix to its shortest. `last` is NULL at
 * first, and so is the result at the end. */
static struct policy_rule *next_rule_of(const struct policies *all, const char *topic,
                                        const struct policy_rule *last)
{
    ASSERT(all->loaded_count == all->count);
    int32_t end = last != NULL ? (int32_t)(last - all->items)
                  : policy_topic_is_exempt(topic)
                      ? 0
                      : BISECT(i, all->count, strcmp(all->items[i].prefix, topic) <= 0);
    while (end > 0) {
        struct policy_rule *rule = &all->items[--end];
        size_t shared = 0;
        while (rule->prefix[shared] != '\0' && rule->prefix[shared] == topic[shared]) {
            shared++;
        }
        if (rule->prefix[shared] != '\0') {
            /* Any earlier prefix of the topic is also a prefix of the shared part. */
            end = BISECT(i, end,
                         strncmp(all->items[i].prefix, topic, shared) < 0 ||
                             strlen(all->items[i].prefix) <= shared);
        } else if (rule->def != NULL) {
            return rule;
        }
    }
    return NULL;
}

/* New topics are checked, including restored, undeleted and automatically created ones. So are
 * changes that add partitions, set configs or alter the replication factor, but not other moves or
 * self-healing. Rules apply to effective values: an unset config has the default, and a retention
 * of -1 exceeds every maximum. Where one setting caps another, both values must comply. */
enum kafka_error policies_check(const struct controller *controller,
                                const struct policy_topic *before, const struct policy_topic *after,
                                struct err_text *text)
{
    LOCAL_ARENA(arena);
    const struct policy_rule *rule = NULL;
    while ((rule = next_rule_of(controller->policies, after->name, rule)) != NULL) {
        const char *value = policy_rule_violation(rule, controller->image, before, after, &arena);
        policy_amount old = policy_rule_amount(rule, before);
        policy_amount amount = policy_rule_amount(rule, after);
        policy_amount total = rule->planned - MAX(old, 0) + amount;
        /* A limit improves an unlimited topic even if the total is full. It must fit by itself,
         * or one tenant could use up a total that it shares with others. */
        if (total > rule->planned && (long double)(old < 0 ? amount : total) > rule->max) {
            value = arena_printf(&arena, "%.0Lf", (long double)total);
        }
        if (value != NULL && !is_replaced(controller->image, rule, after->name)) {
            return ERR_FAIL(text, KAFKA_POLICY_VIOLATION,
                            "the policy %s* requires %s to be %s (got %s with topic %s)",
                            rule->prefix, rule->name, rule->allowed, value, after->name);
        }
    }
    return KAFKA_NONE;
}

/* A deleted topic stops counting towards the totals at once, although its data may be held. An
 * existing topic without retention.bytes adds nothing, and accepts any value with which it alone
 * would fit. */
void policies_charge(struct controller *controller, const struct policy_topic *before,
                     const struct policy_topic *after)
{
    const char *name = after->name != NULL ? after->name : before->name;
    struct policy_rule *rule = NULL;
    while ((rule = next_rule_of(controller->policies, name, rule)) != NULL) {
        policy_amount removed = policy_rule_amount(rule, before);
        policy_amount added = policy_rule_amount(rule, after);
        rule->planned += MAX(added, 0) - MAX(removed, 0);
    }
}
