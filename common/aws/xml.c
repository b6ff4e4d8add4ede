#include "common/aws/xml.h"

#include <expat.h>

struct reader {
    XML_Parser parser;
    struct arena *arena;
    struct xml_document document;
    struct xml_value **last;
    struct bytes text;
    bool has_children;
};

static void on_start(void *ctx, const char *name, UNUSED const char **attributes)
{
    struct reader *reader = ctx;
    if (reader->document.root[0] == '\0') {
        reader->document.root = arena_strdup(reader->arena, name);
    }
    reader->text.size = 0;
    reader->has_children = false;
}

static void on_text(void *ctx, const char *text, int size)
{
    bytes_append(&((struct reader *)ctx)->text, text, (size_t)size);
}

static void on_end(void *ctx, const char *name)
{
    struct reader *reader = ctx;
    if (!reader->has_children) {
        struct xml_value *value = arena_alloc(reader->arena, sizeof *value);
        bytes_append(&reader->text, "", 1);
        value->name = arena_strdup(reader->arena, name);
        value->text = arena_dup(reader->arena, reader->text.data, reader->text.size);
        *reader->last = value;
        reader->last = &value->next;
    }
    reader->has_children = true;
}

static void on_doctype(void *ctx, UNUSED const char *name, UNUSED const char *system_id,
                       UNUSED const char *public_id, UNUSED int has_subset)
{
    XML_StopParser(((struct reader *)ctx)->parser, XML_FALSE);
}

struct xml_document xml_parse(const void *data, size_t size, struct arena *arena)
{
    struct reader reader = {.parser = XML_ParserCreate(NULL), .arena = arena, .document.root = ""};
    ASSERT(reader.parser != NULL && size <= INT_MAX);
    reader.last = &reader.document.values;
    /* A server may send white space before the declaration, to keep a slow request alive. */
    const char *start = size > 0 ? data : "";
    for (; size > 0 && (unsigned char)*start <= ' '; size--) {
        start++;
    }
    XML_SetUserData(reader.parser, &reader);
    XML_SetElementHandler(reader.parser, on_start, on_end);
    XML_SetCharacterDataHandler(reader.parser, on_text);
    XML_SetStartDoctypeDeclHandler(reader.parser, on_doctype);
    reader.document.is_complete =
        XML_Parse(reader.parser, start, (int)size, XML_TRUE) == XML_STATUS_OK;
    XML_ParserFree(reader.parser);
    bytes_free(&reader.text);
    return reader.document;
}

const char *xml_find(const struct xml_document *document, const char *name)
{
    for (const struct xml_value *value = document->values; value != NULL; value = value->next) {
        if (strcmp(value->name, name) == 0) {
            return value->text;
        }
    }
    return "";
}
