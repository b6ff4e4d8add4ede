/* Fuzzes the codec of the stored tables. The input is a byte that selects the table, a key, a line
 * break and a value. A readable row must keep its value when it is written again. */
#include "common/old_formats/old_rows.h"
#include "common/wire/stored_rows.h"
#include "common/wire/string_codec.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0 || size > INT16_MAX) {
        return 0;
    }
    LOCAL_ARENA(arena);
    enum stored_table table = (enum stored_table)(data[0] % 32 % STORED_TABLE_COUNT);
    struct wire_str input = {(const char *)data + 1, (int32_t)size - 1};
    char *text = wire_str_dup(&arena, wire_str_import(&arena, input));
    const char *key = strsep(&text, "\n");
    const char *converted = old_rows_convert(&table, key, text != NULL ? text : "", &arena);
    struct stored_row row = stored_row_parse(table, key, converted);
    void *value = arena_alloc(&arena, wire_message_size(stored_table_defs[table].schema));
    if (!stored_row_read(&row, &arena, value) || strlen(row.text) > INT16_MAX / 3) {
        return 0;
    }
    const char *versioned = stored_row_encode(table, value, &arena);
    struct stored_row copy = stored_row_parse(table, key, versioned);
    ASSERT(copy.number == row.number && stored_row_read(&copy, &arena, value));
    ASSERT(strcmp(stored_row_encode(table, value, &arena), versioned) == 0);
    return 0;
}
