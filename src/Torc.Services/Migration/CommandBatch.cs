using System.Globalization;
using Torc.Base;
using Torc.Commands.Migration;
using Torc.Protocols.Resp;

namespace Torc.Services.Migration;

/// <summary>A connection that runs a batch of commands and blocks until all replies have arrived.</summary>
internal interface ICommandChannel : IDisposable
{
    /// <summary>Returns one reply per command, including errors.</summary>
    /// <exception cref="IOException">The connection failed.</exception>
    RespValue[] Call(CommandBatch batch);
}

/// <summary>Encoded commands that are sent as one pipeline.</summary>
internal sealed class CommandBatch : IDisposable
{
    private readonly ByteWriter _bytes = new();

    internal int Count { get; private set; }

    internal ReadOnlySpan<byte> Bytes => _bytes.Written;

    /// <summary>Begins with SELECT, so that the batch can be repeated on another connection.</summary>
    internal static CommandBatch InDatabase(long database) => new CommandBatch().Add("SELECT", database);

    /// <summary>Adds a command whose arguments are byte arrays, strings or integers.</summary>
    internal CommandBatch Add(params ReadOnlySpan<object> arguments)
    {
        BeginCommand().ArrayHeader(arguments.Length);
        foreach (object argument in arguments)
        {
            if (argument is byte[] bytes)
                _bytes.Bulk(bytes);
            else
                _bytes.Bulk(Convert.ToString(argument, CultureInfo.InvariantCulture)!);
        }
        return this;
    }

    /// <summary>Adds a command that the caller encodes.</summary>
    internal ByteWriter BeginCommand()
    {
        Count++;
        return _bytes;
    }

    public void Dispose() => _bytes.Dispose();
}

internal static class CommandChannels
{
    /// <summary>Runs a batch in which no command may fail.</summary>
    internal static RespValue[] CallOrThrow(this ICommandChannel channel, CommandBatch batch)
    {
        RespValue[] replies = channel.Call(batch);
        return Array.Find(replies, static reply => reply.IsError) is { } error
            ? throw new MigrationException($"the cluster refuses a command: {error.Text}")
            : replies;
    }

    /// <summary>Runs one command that may not fail.</summary>
    internal static RespValue CallOrThrow(this ICommandChannel channel, int database, params ReadOnlySpan<object> command)
    {
        using CommandBatch batch = CommandBatch.InDatabase(database).Add(command);
        return channel.CallOrThrow(batch)[1];
    }
}
