/* The fields of the schema registry's listings. */
#include "console/core/snapshot/fields/rows.h"
#include "console/core/snapshot/model.h"
#include "console/features/schemas/registry.h"

/* clang-format off */
#define OWNER struct registry_version
#define VERSION_ROWS(which) \
    {MEMBER(subject), OUTPUT("subject", TEXT, "subject", "The subject's name")}, \
    {MEMBER(version), OUTPUT("version", ID, "version", which)}, \
    {MEMBER(id), OUTPUT("id", ID, "id", "The schema's id, which records carry")}, \
    {MEMBER(type), OUTPUT("type", TEXT, "type", "`AVRO`, `JSON` or `PROTOBUF`")}
struct field_table registry_subject_fields = TABLE(
    VERSION_ROWS("The latest version"),
    {MEMBER(level), OUTPUT("compatibility", TEXT, "compatibility", "The level that applies")},
    {MEMBER(level_scope), OUTPUT("compatibility_scope", TEXT, "scope", "`subject` or `global`")},
);
GETTER(get_references, it->references)
GETTER(get_referrers, it->referenced_by)
GETTER(get_rules, it->rules)
struct field_table registry_version_fields = TABLE(
    VERSION_ROWS("The version's number"),
    {DERIVED(get_references), OUTPUT("references", VALUES, "references", "`NAME=SUBJECT:VERSION`")},
    {DERIVED(get_referrers), OUTPUT("referenced_by", VALUES, "referenced by", "`SUBJECT:VERSION`")},
    {DERIVED(get_rules), OUTPUT("rules", VALUES, "rules", "The rules of its data contract")},
    {MEMBER(schema), JSON("schema", TEXT, "The text as the registry returns it")},
);
#undef OWNER

#define OWNER struct registry_diff_line
struct field_table registry_diff_fields = TABLE(
    {MEMBER(old_line), JSON("old_line", ID, "The line's number; null if it was added")},
    {MEMBER(new_line), JSON("new_line", ID, "The line's number; null if it was removed")},
    {MEMBER(text), JSON("text", TEXT, "A line of the indented schema, or a reference")},
);
#undef OWNER

#define OWNER struct registry_check
GETTER(get_check_reasons, it->reasons)
struct field_table registry_check_fields = TABLE(
    {MEMBER(own.subject), JSON("subject", TEXT, "The subject's name")},
    {MEMBER(is_compatible), JSON("compatible", FLAG, "The verdict; true for a new subject")},
    {MEMBER(own.level), JSON("compatibility", TEXT, "The level that applies")},
    {MEMBER(latest), JSON("latest_version", ID, "Null if the subject does not exist")},
    {MEMBER(own.version), JSON("registered_version", ID, "The version with this schema, if any")},
    {DERIVED(get_check_reasons), JSON("reasons", VALUES, "In the registry's words; may be empty")},
);
#undef OWNER
/* clang-format on */
