using Torc.Protocols.Resp;

namespace Torc.SystemTests.Wire;

/// <summary>MULTI and EXEC on a <see cref="RespClient"/>.</summary>
internal static class Transactions
{
    /// <summary>Returns the reply to EXEC, or the error with which MULTI was refused.</summary>
    internal static RespValue Transact(this RespClient connection, params string[][] commands)
    {
        // MULTI is not pipelined, because the commands would run one by one if it were refused.
        if (connection.Call("MULTI") is { IsError: true } refusal)
            return refusal;
        foreach (string[] command in commands)
            connection.Append(command);
        connection.Append("EXEC");
        connection.Flush();
        for (int queued = 0; queued < commands.Length; queued++)
            connection.ReadReply();
        return connection.ReadReply();
    }

    /// <summary>The reply if it is an error, or else the first error among its elements.</summary>
    internal static RespValue? FirstError(this RespValue reply) =>
        reply.IsError ? reply : reply.Items.FirstOrDefault(static item => item.IsError);
}
