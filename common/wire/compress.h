/* The compression codecs of record batches, as streams and for whole buffers.
 *
 * gzip, lz4 and zstd use their standard frames. snappy is written in the xerial framing that the
 * Java client uses; a single unframed block, as librdkafka writes it, is also read.
 * Every function may be called on any thread. */
#pragma once

#include "common/base/prelude.h"

/* The values are the codec ids in a batch's attributes. */
enum batch_codec { BATCH_NONE, BATCH_GZIP, BATCH_SNAPPY, BATCH_LZ4, BATCH_ZSTD };

enum {
    COMPRESSION_DEFAULT_LEVEL = 0,
    /* The default of compression.gzip.level selects ISA-L. It needs a seventh of the time of zlib's
     * level 6, and usually writes up to 15 % more. Compaction and the console keep zlib, because a
     * batch that they compress again must still fit into max.message.bytes. */
    COMPRESSION_FAST_GZIP_LEVEL = -1
};

struct compressor;

/* Creates a streaming compressor that appends its output to `out`, which must outlive it. `codec`
 * must be valid. `level` is COMPRESSION_DEFAULT_LEVEL or a valid compression.CODEC.level (KIP-390).
 * `size_hint` is the approximate input size in bytes, or 0 if unknown; it limits zstd's working
 * memory. */
struct compressor *compressor_new(enum batch_codec codec, int level, size_t size_hint,
                                  struct bytes *out);
void compressor_write(struct compressor *c, const void *data, size_t size);
/* Writes the end of the stream and frees the compressor. */
void compressor_finish(struct compressor *c);

/* Appends `data`, compressed at the default level, to `out`. ERR_UNSUPPORTED: unknown codec. */
enum err batch_compress(enum batch_codec codec, const void *data, size_t size, struct bytes *out,
                        struct err_text *text);
