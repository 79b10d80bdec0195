using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands;

/// <summary>
/// Guards the options that cluster level 7 added to existing commands. A coordinator trusts the arguments that another
/// node forwards, so an older version would misread such an option instead of refusing it.
/// </summary>
internal static class Redis8Options
{
    /// <summary>Returns false and writes an error if some node may not know the feature.</summary>
    public static bool Check(Request request, string feature, ByteWriter reply)
    {
        if (request.Session?.View.Map is not { Level: < ClusterLevel.Redis8 } map)
            return true;
        reply.Error($"ERR {feature} requires cluster level {ClusterLevel.Redis8}, but the cluster is at level "
            + $"{map.Level}; upgrade all nodes or raise cluster-level-max");
        return false;
    }
}
