#include "console/features/records/protobuf/protobuf_text.h"

enum { MAX_TYPES = 1000, MAX_TEXT_BYTES = 4 << 20 };

struct printer {
    struct bytes *out;
    const struct protobuf_type *types[MAX_TYPES];
    int type_count;
};

/* Returns the name of the field's type, and queues the type's definition. */
static const char *use_type(struct printer *p, const struct protobuf_field *field)
{
    if (field->type == NULL) {
        return protobuf_kind_name(field->kind);
    }
    bool is_known = starts_with(field->type->name, "google.protobuf.") ||
                    ARRAY_CONTAINS(p->types, p->type_count, field->type);
    if (!is_known && p->type_count < MAX_TYPES) {
        p->types[p->type_count++] = field->type;
    }
    return field->type->name;
}

static void print_field(struct printer *p, const struct protobuf_type *type,
                        const struct protobuf_field *field)
{
    bytes_printf(p->out, "  ");
    if (field->is_repeated && field->type != NULL && field->type->is_map_entry) {
        bytes_printf(p->out, "map<%s, %s> ", use_type(p, &field->type->fields[0]),
                     use_type(p, &field->type->fields[1]));
    } else if (!type->is_enum) {
        bool is_optional =
            field->has_presence && field->oneof == 0 && field->kind != PROTOBUF_MESSAGE;
        bytes_printf(p->out, "%s%s ",
                     field->is_repeated ? "repeated "
                     : is_optional      ? "optional "
                                        : "",
                     use_type(p, field));
    }
    bytes_printf(p->out, "%s = %d;%s%s\n", field->name, (int)field->number,
                 field->oneof > 0 ? " // oneof " : "",
                 field->oneof > 0 ? type->oneofs[field->oneof - 1] : "");
}

void protobuf_text_append(const struct protobuf_type *type, struct bytes *out)
{
    struct printer p = {out, {type}, 1};
    for (int i = 0; i < p.type_count && out->size < MAX_TEXT_BYTES; i++) {
        type = p.types[i];
        bytes_printf(out, "%s%s %s {\n", i > 0 ? "\n" : "", type->is_enum ? "enum" : "message",
                     type->name);
        for (size_t k = 0; k < type->field_count && out->size < MAX_TEXT_BYTES; k++) {
            print_field(&p, type, &type->fields[k]);
        }
        bytes_printf(out, "}\n");
    }
    if (p.type_count == MAX_TYPES || out->size >= MAX_TEXT_BYTES) {
        bytes_printf(out, "// The rest is not shown.\n");
    }
}
