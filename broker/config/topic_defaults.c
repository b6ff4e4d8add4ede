#include "broker/config/topic_defaults.h"

#include "broker/config/config_internal.h"

struct topic_defaults topic_defaults_copy(const struct broker_settings *bs, struct arena *arena)
{
    struct topic_defaults all = {0};
    ITEMS_RESERVE(arena, all, settings_table_count(bs->topic_table));
    for (size_t i = 0; i < settings_table_count(bs->topic_table); i++) {
        const struct setting_def *def = settings_table_at(bs->topic_table, i);
        const char *synonym = topic_synonyms(def->name)[0];
        struct setting_info info;
        if (synonym == NULL || def->effect != EFFECT_IMPLEMENTED ||
            !settings_info_of(bs->values, synonym, &info)) {
            continue;
        }
        /* Topics ignore a value that is valid only for the broker setting. */
        const char *text = bs->topic_defaults[i];
        bool is_valid = text != NULL && topic_setting_check(bs, def->name, text,
                                                            &(struct err_text){""}) == ERR_NONE;
        all.items[all.count++] = (struct topic_default){
            .name = def->name,
            .broker_name = synonym,
            .value = is_valid ? setting_canonical(def, text, arena) : def->default_text,
            .built_in = def->default_text,
            .is_dynamic = info.layers[SETTING_LAYER_CLUSTER] != NULL ||
                          info.layers[SETTING_LAYER_BROKER] != NULL};
    }
    return all;
}
