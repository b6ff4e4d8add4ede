#include "console/features/records/commands/schema_match.h"

#include <uv.h>

#include "common/base/config.h"
#include "console/base/clock.h"
#include "console/base/text_format.h"
#include "console/features/records/formats/record_decoder.h"
#include "console/features/records/formats/schema_registry.h"

enum { MAX_NAMES = 1000 };

struct side {
    struct schema_registry *registry;
    const char *topic;
};

struct schema_match {
    struct side source;
    struct side destination;
    struct schema_id accepted[MESSAGE_PART_COUNT][MAX_NAMES];
    int accepted_counts[MESSAGE_PART_COUNT];
};

static bool has_url(struct setting_list urls, const char *url)
{
    return ARRAY_ANY(each, urls.items, urls.count, str_equal(*each, url));
}

struct schema_match *schema_match_new(struct schema_match_side source,
                                      struct schema_match_side destination, int64_t timeout_ms)
{
    struct setting_list from = settings_list(source.settings, "schema.registry.url");
    struct setting_list to = settings_list(destination.settings, "schema.registry.url");
    bool is_shared = ARRAY_ANY(url, from.items, from.count, has_url(to, *url));
    if (from.count == 0 || to.count == 0 || is_shared) {
        return nullptr;
    }
    struct schema_match *match = mem_zalloc(sizeof *match);
    match->source = (struct side){schema_registry_new(source.settings, timeout_ms), source.topic};
    match->destination =
        (struct side){schema_registry_new(destination.settings, timeout_ms), destination.topic};
    return match;
}

void schema_match_free(struct schema_match *match)
{
    if (match != nullptr) {
        schema_registry_free(match->source.registry);
        schema_registry_free(match->destination.registry);
        mem_free(match);
    }
}

/* Writes the type and the texts of the schema and its references. It omits white space, in which
 * registries differ. */
static enum err read_schema(const struct side *side, const struct schema_id *name,
                            enum message_part part, struct bytes *out, struct err_text *error)
{
    char guid[MESSAGE_GUID_BYTES];
    const struct schema_request request = {
        .id = name->id,
        .guid = message_format_guid(&name->guid, guid),
        .subject = TEXT_FORMAT("%s-%s", side->topic, message_part_name(part))};
    struct schema_source source = {};
    enum err e = schema_registry_fetch(side->registry, &request, clock_ms(), &source, error);
    while (e == ERR_BUSY) {
        uv_sleep(RECORD_DECODER_POLL_MS);
        e = schema_registry_fetch(side->registry, &request, clock_ms(), &source, error);
    }
    if (e == ERR_NONE) {
        bytes_printf(out, "%s", source.type);
        FOR_EACH(file, source.files, source.file_count) {
            for (const char *c = file->text; *c != '\0'; c++) {
                bytes_append(out, c, !isspace((unsigned char)*c));
            }
        }
    }
    arena_free(&source.arena);
    return e;
}

static bool compare_schemas(const struct schema_match *match, const struct schema_id *name,
                            enum message_part part, struct err_text *error)
{
    LOCAL_BYTES(original);
    LOCAL_BYTES(other);
    struct err_text cause;
    char label[MESSAGE_GUID_BYTES];
    if (message_format_guid(&name->guid, label)[0] == '\0') {
        snprintf(label, sizeof label, "%d", (int)name->id);
    }
    enum err e = read_schema(&match->source, name, part, &original, &cause);
    if (e == ERR_NOT_FOUND) {
        return true; /* The data only starts like an id. */
    }
    e = e == ERR_NONE ? read_schema(&match->destination, name, part, &other, &cause) : e;
    if (e != ERR_NONE && e != ERR_NOT_FOUND) {
        return ERR_FAIL(error, false,
                        "cannot compare schema %s in the two registries: %.250s; --no-validate "
                        "copies the records unchecked",
                        label, cause.text);
    }
    if (e == ERR_NONE && bytes_equal(bytes_view(&original), bytes_view(&other))) {
        return true;
    }
    return ERR_FAIL(error, false,
                    "the %s has schema %s, which %s the destination's registry; register the "
                    "schema there, and pipe topic consume --format json into topic produce "
                    "--%s-schema SCHEMA, or keep the ids with --no-validate",
                    message_part_name(part), label,
                    e == ERR_NONE ? "is another schema in" : "is missing from",
                    message_part_name(part));
}

static bool is_accepted(const struct schema_match *match, enum message_part part,
                        const struct schema_id *name)
{
    return ARRAY_ANY(known, match->accepted[part], match->accepted_counts[part],
                     known->id == name->id && uuid_equal(&known->guid, &name->guid));
}

bool schema_match_check(struct schema_match *match, const struct message *m, struct err_text *error)
{
    for (enum message_part part = 0; part < MESSAGE_PART_COUNT; part++) {
        struct schema_id name;
        int *count = &match->accepted_counts[part];
        if (*count == MAX_NAMES || record_decoder_find_id(m, part, &name) == SCHEMA_FRAMING_NONE ||
            is_accepted(match, part, &name)) {
            continue;
        }
        if (!compare_schemas(match, &name, part, error)) {
            return false;
        }
        match->accepted[part][(*count)++] = name;
    }
    return true;
}
