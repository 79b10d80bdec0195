using Torc.Commands.Backups;
using Torc.Commands.Migration;
using Torc.Commands.Sql;
using Torc.Node;

namespace Torc.Commands;

/// <summary>
/// Services that some commands use and that run outside the node. A host offers them by implementing this interface
/// together with <see cref="INodeHost"/>.
/// </summary>
public interface IServiceHost
{
    /// <summary>Null if SQL is not available.</summary>
    ISqlRunner? Sql { get; }

    /// <summary>Null if no backup destination is configured.</summary>
    IBackupDispatcher? Backups { get; }

    /// <summary>Null if MIGRATE and SYNC are not available.</summary>
    ITransferRunner? Transfers { get; }
}
