using System.Globalization;
using System.Net.Sockets;
using Torc.DelayProxy;

const string Usage = """
    Usage: Torc.DelayProxy LISTEN_PORT:TARGET_PORT...

    Forwards TCP connections on 127.0.0.1, and delays the data in both directions. Each line of standard input is
    the new one-way delay in microseconds. The reply to each line holds three totals: the reads forwarded, the
    microseconds for which they were held, and the microseconds of CPU time used. The proxy exits when its input ends.
    """;

var routes = new List<(ushort Listen, ushort Target)>();
foreach (string argument in args)
{
    if (argument.Split(':') is not [string first, string second]
        || !ushort.TryParse(first, CultureInfo.InvariantCulture, out ushort listen)
        || !ushort.TryParse(second, CultureInfo.InvariantCulture, out ushort target))
        return Fail($"'{argument}' is not a pair of ports.\n{Usage}");
    routes.Add((listen, target));
}
if (routes.Count == 0)
    return Fail(Usage);

var proxy = new Proxy();
foreach ((ushort listen, ushort target) in routes)
{
    try
    {
        proxy.AddRoute(listen, target);
    }
    catch (SocketException error)
    {
        return Fail($"Cannot listen on port {listen}: {error.Message}");
    }
}

// The main thread forwards, so that the caller can raise its priority through the process ID.
new Thread(() => Environment.Exit(Control(proxy))).Start();
proxy.Run();
return 0;

static int Control(Proxy proxy)
{
    while (Console.ReadLine() is { } line)
    {
        if (!uint.TryParse(line, CultureInfo.InvariantCulture, out uint delayMicros))
            return Fail($"'{line}' is not a number of microseconds.");
        proxy.DelayMicros = delayMicros;
        (long reads, long heldMicros) = proxy.Totals;
        Console.WriteLine($"{reads} {heldMicros} {(long)Environment.CpuUsage.TotalTime.TotalMicroseconds}");
    }
    return 0;
}

static int Fail(string message)
{
    Console.Error.WriteLine(message);
    return 1;
}
