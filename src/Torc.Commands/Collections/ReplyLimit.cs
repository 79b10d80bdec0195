using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Collections;

/// <summary>
/// Limits the size of replies that can repeat elements and so grow far larger than the collection. Such a command must
/// check the limit while it writes its reply.
/// </summary>
internal static class ReplyLimit
{
    public const int BytesMax = 256 << 20;

    public static string Error =>
        $"ERR the reply is over the limit of {BytesMax} bytes: ask for fewer elements at a time";

    /// <summary>
    /// Returns true, and replaces the reply with an error, if it exceeds the limit. The command must then end without
    /// changing any data.
    /// </summary>
    /// <param name="reply">The reply buffer.</param>
    /// <param name="start">The offset at which this command's reply starts.</param>
    public static bool FailIfExceeded(ByteWriter reply, int start)
    {
        if (reply.Length - start <= BytesMax)
            return false;
        reply.Truncate(start);
        reply.LimitError(Error);
        return true;
    }
}
