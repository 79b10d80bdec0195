using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Hashes;

/// <summary>
/// The <c>FIELDS count field …</c> clause of a hash command, optionally with a value after each field.
/// </summary>
/// <param name="First">The argument index of the first field.</param>
/// <param name="Count">The number of fields.</param>
internal readonly record struct FieldList(int First, int Count)
{
    private const int KeywordAt = 2;

    /// <summary>Validates a command in which the clause is all that follows the key, such as HTTL.</summary>
    public static bool Check(Request request, ByteWriter reply)
    {
        CommandBuffer arguments = request.Arguments;
        if (!arguments[KeywordAt].Is("FIELDS"u8))
            reply.Error("ERR Mandatory argument FIELDS is missing or not at the right position"u8);
        else if (!ArgumentText.TryInteger(arguments[KeywordAt + 1], out long count) || count <= 0)
            reply.Error("ERR Number of fields must be a positive integer"u8);
        else if (count != Of(arguments).Count)
            reply.Error("ERR The `numfields` parameter must match the number of arguments"u8);
        else
            return true;
        return false;
    }

    /// <summary>The fields of a call that <see cref="Check"/> has accepted.</summary>
    public static FieldList Of(CommandBuffer arguments) => new(KeywordAt + 2, arguments.Count - KeywordAt - 2);
}
