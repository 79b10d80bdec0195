using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Collections;

/// <summary>The optional count that follows the key in LPOP, RPOP, SPOP, ZPOPMIN and ZPOPMAX.</summary>
internal static class PoppedCount
{
    /// <summary>Validates the count. Writes an error and returns false if it is invalid.</summary>
    public static bool Check(Request request, ByteWriter reply)
    {
        CommandBuffer arguments = request.Arguments;
        if (arguments.Count > 3 && request.Spec.Group == "list")
            reply.Error(CommandErrors.WrongArgumentCount(request.Spec));
        else if (arguments.Count > 3)
            reply.Error(CommandErrors.Syntax);
        else if (arguments.Count == 3 && !(ArgumentText.TryInteger(arguments[2], out long count) && count >= 0))
            reply.Error(CommandErrors.NotPositive);
        else
            return true;
        return false;
    }

    /// <summary>Returns the number of elements to pop, limited to the number available.</summary>
    public static int Of(CommandBuffer arguments, int available) => (int)Math.Min(arguments.Count == 2 ? 1 : ArgumentText.Integer(arguments[2]), available);
}
