#include "console/features/settings/config_list.h"

#include "console/base/config_value.h"
#include "console/base/units.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/kafka_command.h"

bool config_list_convert_unit(struct config_change *c, struct arena *arena, struct err_text *text)
{
    int64_t n = 0;
    bool duration = config_value_unit(c->key) == CONFIG_UNIT_MS;
    if (config_value_unit(c->key) == CONFIG_UNIT_NONE ||
        (c->value[0] != '\0' && c->value[strspn(c->value, "-0123456789")] == '\0')) {
        return true;
    }
    if (!(duration ? text_parse_duration(c->value, &n) : text_parse_size(c->value, &n))) {
        return ERR_FAIL(text, false, "%.100s=%.100s: expected %s", c->key, c->value,
                        duration ? "milliseconds, or a duration such as 30s, 15m, 12h or 7d"
                        : text_names_bits(c->value) ? SIZE_IN_BYTES_USAGE
                                                    : "bytes, or a size such as 512MiB or 10GB");
    }
    c->value = arena_printf(arena, "%lld", (long long)n);
    return true;
}

/* Without quotes, "retention.ms=7 days" arrives as two words. It must not set 7 ms, and remove a
 * config named "days". Of a topic's configs, only "preallocate" has no dot in its name. */
static bool continues_value(const struct config_change *c, const char *word)
{
    return c->value != NULL && config_value_unit(c->key) != CONFIG_UNIT_NONE &&
           strpbrk(word, ".=") == NULL && !str_equal(word, "preallocate");
}

enum err config_list_parse(struct config_list *list, struct arena *arena, const char *const args[],
                           int count, bool may_delete, struct err_text *text)
{
    *list = (struct config_list){arena_array(arena, (size_t)count + 1, sizeof *list->items), 0};
    for (int i = 0; i < count; i++, list->count++) {
        struct config_change *c = &list->items[list->count];
        char *rest = arena_strdup(arena, args[i]);
        c->key = strsep(&rest, "=");
        c->value = rest;
        if (c->key[0] == '\0' || strchr(args[i], '\n') != NULL || (rest == NULL && !may_delete)) {
            return ERR_FAIL(text, ERR_INVALID, "%.100s: expected a config as KEY=VALUE", args[i]);
        }
        if (ARRAY_ANY(earlier, list->items, list->count, strcmp(earlier->key, c->key) == 0)) {
            return ERR_FAIL(text, ERR_INVALID, "config %.100s is given twice", c->key);
        }
        while (i + 1 < count && continues_value(c, args[i + 1])) {
            c->value = arena_printf(arena, "%s %s", c->value, args[++i]);
        }
        if (rest != NULL && !config_list_convert_unit(c, arena, text)) {
            return ERR_INVALID;
        }
    }
    return ERR_NONE;
}

const char *config_list_value(const struct config_list *list, const char *key)
{
    const struct config_change *c =
        ARRAY_FIND(one, list->items, list->count, str_equal(one->key, key));
    return c != NULL ? c->value : NULL;
}

void config_list_warn_min_isr(const struct config_list *list, int replicas, char notice[TEXT_MAX])
{
    long min_isr = strtol(text_or(config_list_value(list, "min.insync.replicas"), ""), NULL, 10);
    if (replicas > 0 && min_isr > 1 && min_isr >= replicas) {
        text_add(notice,
                 "%smin.insync.replicas=%ld %s the replication factor of %d: writes will "
                 "fail whenever one replica is down.",
                 notice[0] == '\0' ? "" : " ", min_isr, min_isr > replicas ? "exceeds" : "equals",
                 replicas);
    }
}

static bool enables_tiering(const struct config_list *list)
{
    return strcasecmp(text_or(config_list_value(list, "remote.storage.enable"), ""), "true") == 0;
}

void config_list_poll_scope(const struct config_list *list, struct poll_scope *scope)
{
    if (enables_tiering(list)) {
        scope->parts |= 1u << MODEL_SETTINGS;
        scope->broker_settings = true;
    }
}

bool config_list_check_tiering(const struct config_list *list, const struct model *m,
                               struct action_plan *plan)
{
    static const char key[] = "remote.log.storage.system.enable";
    for (int i = 0; enables_tiering(list) && i < m->broker_count; i++) {
        int id = m->brokers[i].id;
        const struct model_settings *s = model_find_settings(m, NULL, id);
        if (!m->brokers[i].alive || (s != NULL && s->error != NULL)) {
            continue;
        }
        if (s == NULL || s->read_ms == 0) {
            action_await_settings(plan, s, arena_printf(&plan->arena, "broker %d", id));
            return false;
        }
        const struct model_setting *setting = model_find_setting(s, key);
        if (setting != NULL && str_equal(setting->value, "false")) {
            text_add(plan->notice,
                     "Cannot tier the topic: broker %d has %s=false. Configure tiered storage on "
                     "every node and restart it first.",
                     id, key);
            return false;
        }
    }
    return true;
}

void config_list_add_options(const struct config_list *list, struct bytes *out)
{
    LOCAL_BYTES(added);
    LOCAL_BYTES(deleted);
    FOR_EACH_ITEM(c, *list) {
        if (c->value == NULL) {
            bytes_printf(&deleted, ",%s", c->key);
        } else {
            bytes_printf(&added, strchr(c->value, ',') != NULL ? ",%s=[%s]" : ",%s=%s", c->key,
                         c->value);
        }
    }
    if (added.size > 0) {
        kafka_command_option(out, "--add-config", (const char *)added.data + 1);
    }
    if (deleted.size > 0) {
        kafka_command_option(out, "--delete-config", (const char *)deleted.data + 1);
    }
}
