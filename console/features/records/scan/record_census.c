#include "console/features/records/scan/record_census.h"

#include <jansson.h>

#include "console/features/records/formats/format.h"
#include "console/features/records/formats/record_decoder.h"

enum { MIN_NEIGHBOURS = 2, AGREEING_PERCENT = 80 };

bool record_census_applies(const struct query *q)
{
    return q->partition != ANY_PARTITION && q->from.kind == POSITION_OFFSET && !query_is_search(q);
}

static bool is_json(struct wire_bytes data)
{
    json_auto_t *parsed = data.size == 0
                              ? NULL
                              : json_loadb((const char *)data.data, (size_t)data.size,
                                           JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, NULL);
    return parsed != NULL;
}

static enum field_form classify_field(const struct message *m, enum message_part part)
{
    struct wire_bytes data = part == MESSAGE_KEY ? m->key.raw : m->value.raw;
    if (data.size < 0) {
        return FORM_NULL;
    }
    switch (record_decoder_find_id(m, part, &(struct schema_id){0})) {
    case SCHEMA_FRAMING_ID:
        return FORM_ID_PREFIX;
    case SCHEMA_FRAMING_GUID:
        return FORM_GUID_PREFIX;
    case SCHEMA_FRAMING_HEADER:
        return FORM_SCHEMA_HEADER;
    case SCHEMA_FRAMING_NONE:
        break;
    }
    return is_json(data) ? FORM_JSON : record_is_text(data) ? FORM_TEXT : FORM_BINARY;
}

struct record_shape record_census_classify(const struct message *m)
{
    if (m->is_marker) {
        return (struct record_shape){0};
    }
    return (struct record_shape){true,
                                 {classify_field(m, MESSAGE_KEY), classify_field(m, MESSAGE_VALUE)},
                                 {m->key.decoded.size > 0, m->value.decoded.size > 0}};
}

void record_census_add(struct record_census *c, struct record_shape shape)
{
    c->records += shape.is_record;
    for (int part = 0; shape.is_record && part < MESSAGE_PART_COUNT; part++) {
        c->forms[part][shape.forms[part]]++;
        c->decoded[part] += shape.is_decoded[part];
    }
}

/* `count` records have a property that the judged one lacks. */
static bool is_usual(const struct record_census *c, int64_t count)
{
    int64_t neighbours = c->records - 1;
    return neighbours >= MIN_NEIGHBOURS && count * 100 >= neighbours * AGREEING_PERCENT;
}

static const char *judge_field(const struct record_census *c, struct record_shape shape,
                               enum message_part part)
{
    const int64_t *counts = c->forms[part];
    enum field_form own = shape.forms[part];
    bool is_key = part == MESSAGE_KEY;
    if (own == FORM_NULL) {
        return !is_usual(c, c->records - counts[FORM_NULL]) ? NULL
               : is_key                                     ? "no key"
                                                            : "null value";
    }
    /* A binary key, such as a number, can begin like a schema id. Only decoding tells. */
    for (enum field_form form = FORM_ID_PREFIX; !is_key && form < FORM_COUNT; form++) {
        if (form != own && is_usual(c, counts[form])) {
            return own >= FORM_ID_PREFIX ? "other schema framing" : "no schema";
        }
    }
    if (!shape.is_decoded[part] && is_usual(c, c->decoded[part])) {
        return is_key ? "undecodable key" : "undecodable value";
    }
    if (own != FORM_JSON && is_usual(c, counts[FORM_JSON])) {
        return is_key ? "key is not JSON" : "not JSON";
    }
    /* Binary formats can yield text by chance, so text among binary data is no sign. */
    if (!is_key && own >= FORM_BINARY && is_usual(c, counts[FORM_TEXT] + counts[FORM_JSON])) {
        return "not text";
    }
    return NULL;
}

const char *record_census_judge(const struct record_census *c, struct record_shape shape)
{
    if (!shape.is_record) {
        return NULL;
    }
    const char *of_value = judge_field(c, shape, MESSAGE_VALUE);
    return of_value != NULL ? of_value : judge_field(c, shape, MESSAGE_KEY);
}
