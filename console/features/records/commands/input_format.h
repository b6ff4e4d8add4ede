/* Decides from its first lines what the input of `topic produce` is. No I/O.
 *
 * Records cannot be taken back, so input that is probably not meant as one value on each line is
 * refused. An export that went through `jq .` would otherwise turn two records into 34. */
#pragma once

#include "console/features/records/formats/message.h"

enum input_format {
    INPUT_FORMAT_UNDECIDED, /* The first line has not arrived completely. */
    INPUT_FORMAT_LINES,
    INPUT_FORMAT_EXPORT,  /* The JSON of `topic consume` or `topic tail`, as they print it. */
    INPUT_FORMAT_DOUBTFUL /* Only --input-format can settle it. */
};

/* `head` is the start of the input, after any UTF-8 byte order mark, and `is_whole` says that
 * nothing follows. For INPUT_FORMAT_DOUBTFUL, `doubt` receives the cause and the ways out. */
enum input_format input_format_detect(struct wire_bytes head, bool is_whole,
                                      struct err_text *doubt);
/* Returns true, with a message that asks for UTF-8, if `head` starts like UTF-16 text. */
bool input_format_is_utf16(struct wire_bytes head, struct err_text *error);
