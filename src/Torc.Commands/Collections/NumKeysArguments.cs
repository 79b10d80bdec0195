using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Collections;

/// <summary>The ways to combine several collections.</summary>
internal enum Combination
{
    Union,
    Intersection,
    Difference,
}

/// <summary>Arguments of the form <c>numkeys key …</c>.</summary>
internal static class NumKeysArguments
{
    /// <summary>
    /// Checks that the argument at <paramref name="at"/> is a positive integer, and that at least that many keys
    /// follow.
    /// </summary>
    public static bool Check(Request request, int at, ByteWriter reply, bool reportsSyntaxError = false)
    {
        CommandBuffer arguments = request.Arguments;
        if (!ArgumentText.TryInteger(arguments[at], out long count) || count <= 0)
            reply.Error(request.Spec.Name == "zintercard" ? CommandErrors.NoInputKey(request.Spec) : "ERR numkeys should be greater than 0");
        else if (count > arguments.Count - at - 1)
            reply.Error(reportsSyntaxError ? CommandErrors.Syntax : "ERR Number of keys can't be greater than number of args"u8);
        else
            return true;
        return false;
    }

    /// <summary>Validates the arguments of SINTERCARD and ZINTERCARD.</summary>
    public static bool CheckCardinality(Request request, ByteWriter reply)
    {
        if (!Check(request, 1, reply))
            return false;
        CommandBuffer arguments = request.Arguments;
        int rest = arguments.Count - 2 - (int)ArgumentText.Integer(arguments[1]);
        if (rest == 0)
            return true;
        if (rest != 2 || !arguments[^2].Is("LIMIT"u8))
            reply.Error(CommandErrors.Syntax);
        else if (!ArgumentText.TryInteger(arguments[^1], out long limit) || limit < 0)
            reply.Error("ERR LIMIT can't be negative"u8);
        else
            return true;
        return false;
    }

    /// <summary>Returns the LIMIT of a command that passed <see cref="CheckCardinality"/>, or 0 for no limit.</summary>
    public static long LimitOf(CommandBuffer arguments) =>
        arguments.Count > 2 + ArgumentText.Integer(arguments[1]) ? ArgumentText.Integer(arguments[^1]) : 0;
}
