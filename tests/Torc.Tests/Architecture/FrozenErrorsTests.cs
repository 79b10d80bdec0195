using Torc.Commands.Memcached;
using Torc.Commands.TimeSeries;
using Torc.Node.Replication.Contracts;
using Torc.Search.SqlScans;

namespace Torc.Tests.Architecture;

/// <summary>Error texts that one node sends and another matches: changing one breaks a rolling upgrade.</summary>
public sealed class FrozenErrorsTests
{
    [Fact]
    public void Errors_that_released_nodes_match_keep_their_text()
    {
        ErrorKinds.KeyLocked.ShouldBe("BUSY another unit of commands holds the key");
        ErrorKinds.ValueTooLarge.ShouldBe("ERR the value is too large");
        ErrorKinds.CommandTooLarge.ShouldBe("ERR this command needs more than the");
        ErrorKinds.RemoteLimit.ShouldBe("ERR this command needs more than the limits allow: ");
        ItemChanges.NotNumberError.ShouldBe("ERR the value is no number of 64 bits without a sign");
        RowScan.TooLargeError.ShouldBe("ERR the rows are too many for one reply");
        SeriesErrors.NoKey.ShouldBe("ERR TSDB: the key does not exist");
    }
}
